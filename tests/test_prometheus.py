"""Measured values in Prometheus's text format."""

from mythos._base.prometheus import Gauge, exposition


def test_values_of_one_name_stand_together_with_escaped_labels_and_all_digits():
    gauges = [
        Gauge("sent", "Bytes sent.", 123_456_789_012_345, {"hub": 'a"\\\n', "to": "JP"}),
        Gauge("up", "Seconds.", 0.5),
        Gauge("sent", "Bytes sent.", 0, {"hub": "b"}),
    ]

    assert exposition(gauges, "counter").split("\n") == [
        "# HELP sent Bytes sent.",
        "# TYPE sent counter",
        r'sent{hub="a\"\\\n",to="JP"} 123456789012345',
        'sent{hub="b"} 0',
        "# HELP up Seconds.",
        "# TYPE up counter",
        "up 0.5",
        "",
    ]
