"""Scores the readings of `history` against the faults, outages and Raft terms that history_oracle.sh recorded.

usage: history_oracle.py DIRECTORY

    CLUSTER.writer         the output of `writer -a`
    CLUSTER.terms          "TIME TERM LEADER", whenever all servers agreed
    CLUSTER-NN-FAULT-*/    truth.txt, and history.json as it was read after that fault
    CLUSTER-end/           history.json as it was read after all faults
"""
from __future__ import annotations

import json
import math
import statistics
import sys
from collections import Counter
from dataclasses import dataclass, field
from datetime import datetime, timezone
from pathlib import Path
from typing import Any

TOLERANCE = 2.0  # seconds, for all times and durations
MUST_REPORT = 2.0  # the shortest outage that must be reported
MEASURABLE = 1.0  # the shortest outage that the writer prints
INJECTION = 30.0  # an outage that begins this soon after a fault is never a stall
FIRST_TERM = 2  # the term of a new cluster's first leader

ELECTIONS = {"no-leader", "election"}
REPLACEMENT = {"replaced", "stopped", "created", "restarted", "unreachable"}
VAGUE = {"restarted", "unreachable", "lost-contact"}

# For each fault: the kinds that identify it, and further kinds that are true of its victims.
KINDS: dict[str, tuple[set[str], set[str]]] = {
    "kill": ({"crashed"}, {"restarted", "unreachable"}),
    "oom": ({"out-of-memory"}, {"crashed", "restarted", "unreachable"}),
    "freeze": ({"unreachable"}, set()),
    "cut": ({"unreachable"}, set()),
    "evict": ({"replaced"}, REPLACEMENT),
    "node": ({"node", "unreachable"}, {"crashed", "restarted"}),
    "rollout": ({"rollout"}, REPLACEMENT),
    "restart": ({"run"}, REPLACEMENT),
    "quiet": (set(), set()),
}


@dataclass(frozen=True)
class Span:
    start: float
    end: float

    @property
    def seconds(self) -> float:
        return self.end - self.start

    def overlap(self, other: Span) -> float:
        """Returns the seconds in common, or the negative distance."""
        return min(self.end, other.end) - max(self.start, other.start)

    def touches(self, other: Span) -> bool:
        return self.overlap(other) >= -TOLERANCE

    def covers(self, other: Span) -> bool:
        return self.start - TOLERANCE <= other.start and other.end <= self.end + TOLERANCE

    def __str__(self) -> str:
        return datetime.fromtimestamp(self.start, timezone.utc).strftime("%T.%f")[:-5] + f" +{self.seconds:.1f}s"


@dataclass
class Entry:
    """An incident or a change. `preceding` has the related entries that are not "after" it, and its parent."""

    kind: str
    span: Span
    subjects: list[str]
    least: float = 0
    most: float = math.inf
    ongoing: bool = False
    preceding: list[Entry] = field(default_factory=list, compare=False)

    def __str__(self) -> str:
        return f"{self.kind} [{' '.join(self.subjects)}] at {self.span}"


@dataclass
class History:
    entries: list[Entry]  # including the related entries
    unknown: list[Span]


@dataclass
class Fault:
    name: str
    kind: str
    target: str  # a role, or the name of a node
    victims: set[str]
    span: Span  # until the cluster had settled

    def is_identified_by(self, entries: list[Entry], is_erased: bool) -> bool:
        """After Kubernetes has erased the reason for an exit, a less specific entry about a victim is the right answer."""
        if is_erased and any(entry.kind in VAGUE and self.victims.intersection(entry.subjects) for entry in entries):
            return True
        right = [entry for entry in entries if entry.kind in KINDS[self.kind][0] and entry.span.touches(self.span)]
        named = {subject for entry in right for subject in entry.subjects}
        return bool(right) and (self.target == "all" or self.target in named or self.victims <= named)


@dataclass
class Truth:
    """What happened to one cluster."""

    faults: list[Fault]
    outages: list[Span]
    terms: list[tuple[float, int]]

    def terms_around(self, span: Span) -> tuple[int, int]:
        before = max((term for time, term in self.terms if time < span.start), default=FIRST_TERM)
        return before, min((term for time, term in self.terms if time > span.end), default=self.terms[-1][1])

    def has_erased(self, fault: Fault, now: float) -> bool:
        """Kubernetes keeps only a pod's last exit. The plugin's own restart must save it."""
        for later in self.faults:
            if fault.kind in ("kill", "oom") and fault.span.end < later.span.end <= now and later.victims & fault.victims:
                if later.kind not in ("freeze", "cut"):
                    return later.kind != "restart"
        return False

    def is_stall(self, outage: Span, elections: list[Entry]) -> bool:
        """A busy machine can delay writes without a fault. The reported elections then account for every term."""
        first = max((time for time, _ in self.terms if time < outage.start), default=0.0)
        last = min((time for time, _ in self.terms if time > outage.end), default=math.inf)
        before, after = self.terms_around(outage)
        return (not any(0 <= outage.start + TOLERANCE - fault.span.start <= INJECTION for fault in self.faults)
                and sum(first < entry.span.end < last for entry in elections) == after - before)

    def outage_of(self, entry: Entry) -> Span | None:
        return max(filter(entry.span.touches, self.outages), key=entry.span.overlap, default=None)

    def confirms(self, entry: Entry) -> bool:
        if entry.ongoing:  # every reading is of a settled cluster
            return False
        before, after = self.terms_around(entry.span)
        disturbed = after > before or self.outage_of(entry) is not None
        faults = [fault for fault in self.faults if fault.span.touches(entry.span)]
        if entry.kind in ("election", "unseen-elections"):
            return after > before
        if entry.kind in ("no-leader", "lost-contact"):
            return disturbed
        if entry.kind in ("isolated", "not-forwarding"):
            return disturbed or any(fault.victims.issuperset(entry.subjects) for fault in faults)
        if entry.kind == "crash-loop":  # Kubernetes reports a back-off from the second crash on
            crashes = [fault for fault in self.faults if fault.kind in ("kill", "oom")
                       and fault.victims.issuperset(entry.subjects) and fault.span.start <= entry.span.end + TOLERANCE]
            return len(crashes) >= 2 and any(fault in faults for fault in crashes)
        if entry.kind in ("founded", "created", "run", "node") and entry.span.start < self.terms[0][0]:
            return True
        faults = [fault for fault in faults if any(entry.kind in kinds for kinds in KINDS[fault.kind])]
        affected = {name for fault in faults for name in (*fault.victims, fault.target)}
        return bool(faults) and (entry.kind in ("run", "rollout") or affected.issuperset(entry.subjects))


@dataclass
class Score:
    right: Counter[str] = field(default_factory=Counter)
    wrong: Counter[str] = field(default_factory=Counter)
    misses: list[str] = field(default_factory=list)
    widths: list[float] = field(default_factory=list)
    unknown: int = 0  # outages that are not reported, and fall into an unknown period

    def count(self, rule: str, right: bool, miss: str) -> None:
        (self.right if right else self.wrong)[rule] += 1
        if not right:
            self.misses.append(f"{rule}: {miss}")

    def add(self, name: str, history: History, truth: Truth, period: Span) -> None:
        """Scores what ended within the period."""

        def is_due(span: Span) -> bool:
            return period.start < span.end <= period.end

        elections = [entry for entry in history.entries if entry.kind in ELECTIONS]
        for outage in filter(is_due, truth.outages):
            near = [entry for entry in elections if truth.outage_of(entry) == outage]
            merged = [entry for entry in elections if entry.span.overlap(outage) > 0]
            if not near and not merged and outage.seconds >= MUST_REPORT and truth.is_stall(outage, elections):
                self.misses.append(f"not scored: {name}: writes stalled at {outage}, without a fault or an election")
                continue
            during = next((fault.name for fault in truth.faults if fault.span.touches(outage)), "no fault")
            self.add_outage(name if name == during else f"{name} ({during})", outage, near or merged, history.unknown)
        for entry in history.entries:
            if entry.span.end <= period.start:
                continue
            self.count("real", truth.confirms(entry), f"{name}: {entry}")
            if entry.kind in ELECTIONS and entry.span.start > truth.terms[0][0] and not truth.outage_of(entry):
                self.count("duration", entry.least <= MEASURABLE + TOLERANCE, f"{name}: {entry}, but writes succeeded")
        for fault in truth.faults:
            if is_due(fault.span) and fault.victims:
                self.add_fault(name if name == fault.name else f"{name} ({fault.name})", fault, history,
                               truth.has_erased(fault, period.end))
                before, after = truth.terms_around(fault.span)
                count = sum(fault.span.start < entry.span.end <= fault.span.end for entry in elections)
                if count > after - before:
                    self.count("real", False, f"{name}: {count} elections in {after - before} terms of {fault.name}")

    def add_outage(self, name: str, outage: Span, reports: list[Entry], unknown: list[Span]) -> None:
        if outage.seconds >= MUST_REPORT:
            excused = not reports and any(span.covers(outage) for span in unknown)
            self.unknown += excused
            self.count("outage", bool(reports) or excused, f"{name}: no report of {outage}")
        if reports:
            least, most = sum(entry.least for entry in reports), sum(entry.most for entry in reports)
            self.widths.append(most - least)
            self.count("duration", least - TOLERANCE <= outage.seconds <= most + TOLERANCE,
                       f"{name}: measured {outage}, reported {least:.1f} to {most:.1f} s")

    def add_fault(self, name: str, fault: Fault, history: History, is_erased: bool) -> None:
        """Judges the first election after a fault. Without an election, any entry can identify the fault."""
        near = [entry for entry in history.entries if entry.span.touches(fault.span)]
        first = min((entry for entry in near if entry.kind in ELECTIONS), key=lambda entry: entry.span.start, default=None)
        entries = first.preceding if first else near
        self.count("preceding" if first else "identified", fault.is_identified_by(entries, is_erased),
                   f"{name}: hit {' '.join(sorted(fault.victims))}, reported {', '.join(map(str, entries)) or 'nothing'}")

    def ratio(self, rule: str) -> str:
        return f"{self.right[rule]} of {self.right[rule] + self.wrong[rule]}"

    def checks(self) -> dict[str, tuple[bool, str]]:
        reported = self.right["outage"] - self.unknown
        return {
            "outage": (not self.wrong["outage"] and reported > 0,
                       f"outages are reported ({reported}) or in an unknown period ({self.unknown})"),
            "real": (not self.wrong["real"], "entries are not invented"),
            "duration": (not self.wrong["duration"], "durations are within the reported range"),
            "preceding": (self.right["preceding"] >= 9 * self.wrong["preceding"], "preceding events are right"),
        }


def parse_time(text: str) -> float:
    return datetime.fromisoformat(text.replace("Z", "+00:00")).timestamp()


def parse_entry(item: dict[str, Any]) -> Entry:
    span = Span(*sorted(parse_time(item.get(key, item["time"])) for key in ("time", "end")))
    return Entry(item["kind"], span, item.get("subjects", []), item.get("minSeconds", 0), item.get("maxSeconds", math.inf),
                 item.get("ongoing", False))


def parse_history(document: dict[str, Any]) -> History:
    items = document["incidents"] + document["changes"]
    parents = [parse_entry(item) for item in items]
    entries = list(parents)
    for item, parent in zip(items, parents):
        for related in item.get("related", []):
            child = parse_entry(related)
            if child not in entries:
                entries.append(child)
            entries[entries.index(child)].preceding.append(parent)
            if related["relation"] != "after":
                parent.preceding.append(child)
    return History(entries, [Span(parse_time(span["from"]), parse_time(span["to"])) for span in document["unknown"]])


def read_history(directory: Path) -> History:
    try:
        return parse_history(json.loads((directory / "history.json").read_text()))
    except (ValueError, KeyError) as error:
        sys.exit(f"not ok {directory.name} has a valid history: {error!r}\n#   {(directory / 'history.err').read_text()}")


def read_words(path: Path) -> list[list[str]]:
    return [line.split() for line in path.read_text().splitlines()]


def read_fault(directory: Path) -> Fault:
    values = {key: words for key, *words in read_words(directory / "truth.txt")}
    return Fault(directory.name, values["fault"][0], values["target"][0], set(values["victims"]),
                 Span(parse_time(values["start"][0]), parse_time(values["settled"][0])))


def read_outages(path: Path) -> list[Span]:
    """Joins outages that are less than a second apart, because a history may report them as one or as two."""
    outages: list[Span] = []
    for start, end in (map(float, words) for key, *words in read_words(path) if key == "outage"):
        if outages and start - outages[-1].end < MEASURABLE:
            start = outages.pop().start
        outages.append(Span(start, end))
    return outages


def read_truth(records: Path, cluster: str) -> Truth:
    return Truth([read_fault(directory) for directory in sorted(records.glob(f"{cluster}-[0-9]*"))],
                 read_outages(records / f"{cluster}.writer"),
                 [(float(time), int(term)) for time, term, _ in read_words(records / f"{cluster}.terms")])


def report(passed: bool, text: str) -> bool:
    print("ok" if passed else "not ok", text)
    return passed


def report_score(title: str, score: Score) -> bool:
    results = [report(passed, f"{title}: {score.ratio(rule)} {text}") for rule, (passed, text) in score.checks().items()]
    widths = [width for width in score.widths if width < math.inf]
    print(f"#   {len(widths)} ranges have a median width of {statistics.median(widths or [math.nan]):.1f} s, "
          f"and {len(score.widths) - len(widths)} more have no upper limit")
    print(f"#   {score.ratio('identified')} faults without a reported election are identified (not required)")
    for miss in sorted(score.misses):
        print("#  ", miss)
    return all(results)


def main(records: Path) -> bool:
    early, late = Score(), Score()
    kinds: list[str] = []
    for cluster in sorted(path.stem for path in records.glob("*.terms")):
        truth, since = read_truth(records, cluster), 0.0
        for fault in truth.faults:
            early.add(fault.name, read_history(records / fault.name), truth, Span(since, fault.span.end))
            since = fault.span.end
            kinds.append(fault.kind)
        late.add(f"{cluster}-end", read_history(records / f"{cluster}-end"), truth, Span(0, since))
    return all([
        report(len(kinds) >= 30 and len(set(kinds)) >= 8, f"{len(kinds)} incidents of {len(set(kinds))} kinds"),
        report(2 * early.unknown < early.right["outage"], "after each fault: most outages are not merely unknown"),
        report_score("after each fault", early),
        report_score("at the end", late),
    ])


if __name__ == "__main__":
    sys.exit(0 if main(Path(sys.argv[1])) else 1)
