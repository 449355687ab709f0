"""Shows that history_oracle.py accepts a right history, and that each of its checks can fail. Needs no cluster."""
from __future__ import annotations

import unittest
from datetime import datetime, timezone
from typing import Any

from history_oracle import Fault, Score, Span, Truth, parse_entry, parse_history

Json = dict[str, Any]

# A leader is killed, nothing happens, a leader is lost without a fault, and a follower is frozen.
TRUTH = Truth(
    faults=[Fault("1", "kill", "leader", {"consul-0"}, Span(100, 130)),
            Fault("2", "quiet", "none", set(), Span(200, 230)),
            Fault("3", "freeze", "follower", {"consul-2"}, Span(400, 430))],
    outages=[Span(101, 109), Span(300, 305)],
    terms=[(99, 2), (130, 3), (230, 3), (399, 4), (430, 4)])


def at(seconds: float) -> str:
    return datetime.fromtimestamp(seconds, timezone.utc).isoformat()


def entry(kind: str, start: float, end: float, subject: str, **more: Any) -> Json:
    return {"kind": kind, "time": at(start), "end": at(end), "subjects": [subject], **more}


CRASH = entry("crashed", 101, 103, "consul-0", relation="before")
OUTAGE = entry("no-leader", 104, 109, "consul-1", minSeconds=5, maxSeconds=9, related=[CRASH])
STARVED = entry("no-leader", 301, 305, "consul-0", minSeconds=4)


def failed(*incidents: Json, unknown: Span = Span(0, 0)) -> set[str]:
    history = parse_history({"incidents": [*incidents, STARVED], "changes": [],
                             "unknown": [{"from": at(unknown.start), "to": at(unknown.end)}]})
    score = Score()
    score.add("test", history, TRUTH, Span(0, 500))
    return {rule for rule, (passed, _) in score.checks().items() if not passed}


class Scorer(unittest.TestCase):
    def test_accepts_a_right_history(self) -> None:
        self.assertEqual(failed(OUTAGE, entry("unreachable", 405, 420, "consul-2")), set())

    def test_rejects_a_missing_outage_unless_all_of_it_is_unknown(self) -> None:
        self.assertEqual(failed(), {"outage"})
        self.assertEqual(failed(unknown=Span(0, 104)), {"outage"})
        self.assertEqual(failed(unknown=Span(0, 110)), set())

    def test_rejects_invented_incidents(self) -> None:
        for kind in ("no-leader", "election", "unseen-elections", "isolated", "crashed", "rollout", "restore", "founded"):
            self.assertEqual(failed(OUTAGE, entry(kind, 210, 211, "consul-0")), {"real"}, kind)
        self.assertEqual(failed(OUTAGE, entry("crashed", 405, 420, "consul-2")), {"real"})
        self.assertEqual(failed(OUTAGE, entry("unreachable", 405, 420, "consul-1")), {"real"})
        self.assertEqual(failed({**OUTAGE, "ongoing": True}), {"real"})

    def test_accepts_a_crash_loop_only_at_a_second_crash(self) -> None:
        second = Fault("4", "oom", "follower", {"consul-0"}, Span(500, 530))
        truth = Truth([*TRUTH.faults, second], TRUTH.outages, TRUTH.terms)
        for start, subject, is_real in ((505, "consul-0", True), (105, "consul-0", False), (505, "consul-1", False),
                                        (600, "consul-0", False)):
            self.assertEqual(truth.confirms(parse_entry(entry("crash-loop", start, start, subject))), is_real)

    def test_rejects_wrong_durations(self) -> None:
        self.assertEqual(failed({**OUTAGE, "maxSeconds": 5.9}), {"duration"})
        self.assertEqual(failed({**OUTAGE, "minSeconds": 10.1, "maxSeconds": 20}), {"duration"})
        self.assertEqual(failed(OUTAGE, entry("no-leader", 120, 125, "consul-1", minSeconds=5)), {"duration", "real"})

    def test_rejects_wrong_preceding_events(self) -> None:
        changes: list[Json] = [{"kind": "restarted"}, {"subjects": ["consul-1"]}, {"relation": "after"},
                               {"time": at(50), "end": at(51)}]
        for change in changes:
            self.assertIn("preceding", failed({**OUTAGE, "related": [{**CRASH, **change}]}), change)


if __name__ == "__main__":
    unittest.main()
