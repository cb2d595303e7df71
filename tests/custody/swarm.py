"""Draw sequences of a state machine's rules by swarm testing.

A sequence that may use every rule seldom gets far, because one step undoes another. So each sequence uses only a few
rules, again and again, and keeps some choices fixed throughout (Groce and others, "Swarm Testing", ISSTA 2012).

Hypothesis is not used here. A sequence costs a tenth of a second, so only some hundreds can run, and Hypothesis spends
many of those on the simplest choices and on variations of earlier sequences.
"""

import math
from dataclasses import dataclass

RULES_IN_A_SEQUENCE = (1, 2, 2, 3, 3, 5)


@dataclass(frozen=True)
class Fixed:
    """A choice that is made once for a whole sequence, and that all rules share."""

    choices: tuple


@dataclass(frozen=True)
class Rule:
    """A method of the machine, the parties whose fault it needs (none: any), and the choices for each argument."""

    name: str
    parties: tuple
    arguments: dict

    @property
    def weight(self):
        """A rule that only few parties have is chosen more often, since the others' sequences do not try it."""
        return 4 if 0 < len(self.parties) <= 3 else 1

    @property
    def most_repeats(self):
        """How often a sequence may take this rule: the more ways there are to take it, the more often."""
        ways = math.prod(
            len(set(choices)) for choices in self.arguments.values() if not isinstance(choices, Fixed)
        )
        return min(2 + ways // 2, 6)

    def step(self, random, fixed):
        """Draw the arguments, and remember the fixed choices in `fixed`."""
        drawn = {}
        for name, choices in self.arguments.items():
            if isinstance(choices, Fixed):
                drawn[name] = fixed.setdefault(choices, random.choice(choices.choices))
            else:
                drawn[name] = random.choice(choices)
        return self.name, drawn


class Rules(dict):
    """A machine's rules by their names. Use the object as a decorator of its methods."""

    def __call__(self, *parties, **arguments):
        def register(method):
            self[method.__name__] = Rule(method.__name__, parties, arguments)
            return method

        return register

    def steps(self, random, faulty):
        """Choose a few of the rules that apply with this faulty party, and take each a few times, in any order."""
        rules = [rule for rule in self.values() if not rule.parties or faulty in rule.parties]
        fixed = {}
        steps = []

        for _ in range(random.choice(RULES_IN_A_SEQUENCE)):
            [rule] = random.choices(rules, [rule.weight for rule in rules])
            rules.remove(rule)
            steps += [rule.step(random, fixed) for _ in range(random.randint(1, rule.most_repeats))]

        random.shuffle(steps)
        return steps


def shortened(steps, fails):
    """Leave out every step without which the sequence still fails."""
    for index in reversed(range(len(steps))):
        fewer = [*steps[:index], *steps[index + 1 :]]
        if fails(fewer):
            steps = fewer
    return steps
