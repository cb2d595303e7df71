any: {en: "everybody", ja: "全員"}
foreign_person_of: {en: "foreign persons ({of})", ja: "{of}にとっての外国人"}
citizen_of: {en: "citizens ({of})", ja: "{of}の国民"}
located_in: {en: "people who ask from {of}", ja: "{of}から利用する人"}
entity_in: {en: "people who work for {of}", ja: "{of}に所属する人"}
headquartered_in: {en: "people whose company or its parent is headquartered in {of}", ja: "本社が{of}にある企業の人"}
not: {en: "all but {of}", ja: "{of}以外"}
all_of: {en: " who are also ", ja: "かつ"}
any_of: {en: " or ", ja: "または"}
