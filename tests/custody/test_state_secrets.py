"""What the key to a pod's state is derived from. A change would lock every existing state."""

from hashlib import sha256

from tests.estate import ZERO

from mythos.custody.keys import HpkePrivateKey
from mythos.custody.messages import sign_message
from mythos.custody.pod.state_key import StateAnswer, StateRequest, _secret, pair_keys
from mythos.evidence.canonical_json import canonical
from mythos.evidence.note import encode64

from .world import KEYS, World


def test_a_secret_depends_on_the_hub_and_its_country_and_not_on_the_one_time_key():
    signature = KEYS["approver-a"].sign(b'mythos state key\0["tokyo","JP"]')

    assert _secret(KEYS["approver-a"], StateRequest("tokyo", "JP", "any")) == sha256(signature).digest()


def test_a_pairs_key_needs_the_secrets_of_both_organisations():
    key = HpkePrivateKey.generate()
    request = StateRequest("tokyo", "JP", str(key.public))

    def answer(name, secret):
        wrapped = key.public.wrap(canonical([encode64(secret)]), canonical(request.to_dict()))
        return sign_message(StateAnswer(encode64(wrapped)), ZERO, KEYS[name])

    answers = [answer("approver-a", b"z" * 32), answer("approver-b", b"y" * 32)]
    pair = sha256(b"y" * 32 + b"z" * 32).digest()

    assert pair_keys(answers, request, key, World().record()) == {sha256(pair).hexdigest()[:16]: pair}
