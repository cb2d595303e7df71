# What a route asks. facts.yaml and places.yaml are covered by the digest under which operators have adopted data
# packs, so facts that several newer instruments share stand here.
facts:
  recipient_listed: {type: boolean, en: "The recipient, or another party to the transaction, is on a restricted-party list (Entity List, military end users, denied persons, SDN, or a list of the UN or Japan)", ja: "受領者または取引の当事者が制限リストに掲載(エンティティリスト、軍事需要者、取引禁止者、SDN、国連・日本のリスト)"}
  recipient_controlled_d5: {type: boolean, en: "The recipient is owned or controlled, directly or not, by persons located in Country Group D:5 or Macau", ja: "受領者が国グループD:5またはマカオに所在する者により直接・間接に所有または支配されている"}
  controlled_from: {type: country, en: "Country of the persons who own or control the recipient; of several, the most restricted", ja: "受領者を所有・支配する者の所在国(複数ある場合は最も規制の厳しい国)"}
  operator_hq: {type: country, en: "On a leg of answers: country of the ultimate parent of the hub's operator, which receives the prompts", ja: "回答を提供する区間：プロンプトを受け取るハブ運営者の最終親会社の国"}
  occupied_region: {type: boolean, en: "The destination is in Crimea or the so-called Donetsk or Luhansk People's Republic", ja: "仕向地がクリミア、いわゆるドネツク・ルハンスク人民共和国"}
  site_tpp: {type: number, max: 1e15, en: "Aggregate TPP of the data centre's advanced chips, linked sites included", ja: "データセンター(連結拠点を含む)の先端半導体のTPP合計"}
  serves_d5: {type: boolean, en: "Companies of D:5 or Macau (by headquarters, ultimate parent or control) together get more than 12,000,000 TPP at the data centre; or, at any size, one owns it, uses over half of it, or has models trained there", ja: "D:5・マカオの企業(本社・最終親会社・支配による)に合計1,200万TPP超を提供。または規模を問わず、当該企業が所有者、過半の利用者、もしくはそのためのモデルを学習"}
  api_counts: {type: boolean, en: "Answers by API count as use of the data centre's computing; false only on the word of counsel", ja: "APIでの回答をデータセンターの計算能力の利用に数える(法務担当者の判断がある場合に限りfalse)"}
  owner_refused: {type: boolean, en: "A customer refuses or cannot give its ownership", ja: "所有関係を示さない、または示せない顧客がいる"}
  us_chips: {type: boolean, en: "The accelerators are subject to the EAR, or contain advanced chips of US origin in any proportion", ja: "アクセラレータがEARの対象、または米国原産の先端半導体を割合を問わず含む"}
  jp_nonresident: {type: boolean, en: "Technology is given, inside Japan, to a non-resident or to a resident under a non-resident's influence", ja: "国内で非居住者または特定類型の居住者に技術を提供"}
  us_state_nexus_ct: {type: boolean, en: "Connecticut law reaches the developer", ja: "コネチカット州法が開発者に及ぶ"}
  data_us_personal: {type: boolean, en: "Personal data of people in the United States", ja: "米国内の個人の個人データ"}

# Every deal must answer these. Where one could lead to a prohibition and is not stated, the verdict is "facts are missing".
expected: [end_use, recipient_listed, listed_owner_share, foreign_user_list, fefta_listed, occupied_region, site_tpp, serves_d5, owner_refused, recipient_hq, recipient_controlled_d5, controlled_from, data_us_personal, data_jp_personal, parameters, cn_top_ten]
# A fact on the left is expected in the same way, but only while the one on the right is true.
expected_if: {jp_nonresident: fefta_listed, operator_hq: data_us_personal, us_federal_customer: built_on_deepseek, built_on_deepseek: us_federal_customer}

# A fact on the left is a special case of the one on the right. Unless it is stated, it is false when that one is.
part_of: {foreign_user_list: recipient_listed, d5_main_user: serves_d5}

# Facts that, when true, bring a country's law into the question. `export` stands for models or chips, by what moves.
#   asked_in: the fact is asked only on a leg through one of these countries, or where `asked_if` is true; on other
#             legs it is taken as false unless it is stated
#   served:   answers sent into one of those countries make it true
reach:
  subject_to_ear: {law: US, subjects: [embargoes, listed_parties, export]}
  us_person: {law: US, subjects: [embargoes, listed_parties]}
  us_developer: {law: US, subjects: [embargoes, listed_parties, ai_duties]}
  us_state_nexus_ca: {law: US, subjects: [ai_duties], asked_in: [US], asked_if: us_developer}
  us_state_nexus_ny: {law: US, subjects: [ai_duties], asked_in: [US], asked_if: us_developer}
  us_state_nexus_il: {law: US, subjects: [ai_duties], asked_in: [US], asked_if: us_developer}
  us_state_nexus_ct: {law: US, subjects: [ai_duties], asked_in: [US], asked_if: us_developer}
  data_us_personal: {law: US, subjects: [personal_data], asked_in: [US]}
  eu_market: {law: EU, subjects: [ai_duties], served: true, asked_in: [AT, BE, BG, HR, CY, CZ, DK, EE, FI, FR, DE, GR, HU, IE, IT, LV, LT, LU, MT, NL, PL, PT, RO, SK, SI, ES, SE]}
  kr_market: {law: KR, subjects: [ai_duties], served: true, asked_in: [KR]}
  data_jp_personal: {law: JP, subjects: [personal_data], asked_in: [JP], asked_if: foreign_third_party}
  occupied_region: {law: US, subjects: [embargoes], asked_in: [UA, RU]}
  act_in_japan: {law: JP, subjects: [], asked_in: [], asked_if: copyright_works}   # a route copies no works
