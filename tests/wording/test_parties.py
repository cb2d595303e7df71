"""Parties are named by their organisations."""

from mythos.wording.parties import PartyNames


def test_each_hub_is_named_once_with_as_much_as_is_known_of_it():
    hubs = PartyNames({"tokyo": "Acme"}, {}).hubs(["tokyo", "osaka", "tokyo", ""])
    listed, unlisted, unnamed = (hub.text("en") for hub in hubs)

    assert "Acme" in listed
    assert unlisted == "the hub “osaka”"
    assert unnamed == "a hub that is not named"
