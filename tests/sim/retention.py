#!/usr/bin/env python3
"""Random histories against the scripts with which a job stores its snapshot: retention.py SEEDS [FIRST [SHELL...]].

The claim and the remote are directories with sparse files; dd, df and rclone are stand-ins. The history knows its own losses,
so no rule here repeats how the script finds one. RETENTION_SCRIPTS names another directory with the scripts.
"""
import collections
import datetime
import os
import pathlib
import random
import subprocess
import sys
import tempfile

SCRIPTS = pathlib.Path(os.environ.get("RETENTION_SCRIPTS", pathlib.Path(__file__).parents[2] / "src/consul/manifest/scripts"))
STAND_INS = r"""
unused() { { stat -c %s "$CLAIM"/* 2>/dev/null || true; } | awk -v left="$CAPACITY" '{ left -= $1 } END { print (left > 0 ? left : 0) }'; }
df() { echo "disk 0 0 $((${DF_SAYS:-$(unused)} / 1024)) 1% /"; }
dd() {
    left=$(unused)
    truncate -s $((left < bytes ? left : bytes)) "$CLAIM/.part"
    [ "$left" -ge "$bytes" ] || { echo 'dd: No space left on device'; false; }
}
rclone() {
    case $1 in
    "$BROKEN") [ "$1" != lsf ] || (cd "$FAR" && stat -c '%s %n' * | sed 'n;d'); echo refused >&2; return 1 ;;
    copyto) truncate -s "$bytes" "$FAR/${4##*/}" ;;
    lsf) (cd "$FAR" && stat -c '%s %n' *) ;;
    delete) (cd "$FAR" && xargs rm <"$3") ;;
    esac
}
store
"""
JOB = "".join((SCRIPTS / f"{name}.sh").read_text() for name in ("common", "retention", "remote", "store")) + STAND_INS
OF_OTHERS = ("notes.txt", "consul-b-2020-01-01T000000Z-1a2b3c4d.snap", "consul-2020-01-01T000000Z-before-upgrade.snap")
OF_OTHER_SERIES = "consul-2020-01-01T000000Z-99999999.verified.snap"
PERIODS = {"KEEP": lambda time: time, "KEEP_DAILY": lambda time: time.date(), "KEEP_WEEKLY": lambda time: time.isocalendar()[:2],
           "KEEP_MONTHLY": lambda time: (time.year, time.month)}
JOBS = 24

Snapshot = collections.namedtuple("Snapshot", "time cluster losses verified")
seen = collections.Counter()


class Violation(Exception):
    pass


def require(holds, rule):
    if not holds:
        raise Violation(rule)


class History:
    def __init__(self, seed, root):
        self.random = random.Random(seed)
        self.root = root
        self.is_ordinary = seed % 3 == 0
        self.limits = {name: self.random.choice((1, 2, 5) if name == "KEEP" else (0, 0, 2, 3)) for name in PERIODS}
        self.places = self.random.choice((["claim"], ["remote"], ["claim", "remote"]))
        self.capacity = 10**9 if self.is_ordinary else self.random.choice((10**9, 1_500_000, 800_000))
        self.misfortunes = ["wipe", "wipe", "rebuild"]
        if seed % 3 == 1:  # a claim that is too small for its limits, and is not soon filled by held files
            self.limits["KEEP"], self.capacity, self.misfortunes = 12, 1_500_000, ["wipe"]
        self.hours = self.random.choice((5, 30, 200))
        self.time = datetime.datetime(2027, 11, 1) + datetime.timedelta(days=self.random.randrange(130))
        self.snapshots = {}
        self.released = None
        self.cluster = self.losses = 0
        self.lost = {place: set() for place in self.places}  # the last copies before losses that the place has a proof of
        self.rebuild()
        self.others = [root / place / name for place in ("claim", "remote") for name in OF_OTHERS] + [root / "remote" / OF_OTHER_SERIES]
        for path in self.others:
            path.parent.mkdir(exist_ok=True)
            path.touch()

    def server(self):
        return f"{self.random.getrandbits(24):06x}"

    def rebuild(self):
        """With as much data as before, and a higher index: only the servers tell."""
        self.cluster += 1
        self.servers = [self.server() for _ in range(3)]
        self.index = 10_000 * self.cluster
        self.counts = {kind: 100 * self.cluster for kind in "kst"}
        self.wiped = None

    def stored(self, place):
        return {self.snapshots[name[7:25]] for name in os.listdir(self.root / place) if name[7:25] in self.snapshots}

    def change(self):
        """Wiped data grows again, and a server is replaced, only after each place has seen the state before."""
        self.time += datetime.timedelta(minutes=self.random.randrange(1, self.hours * 120))
        self.index += self.random.randrange(100)
        is_seen = all(any(one == max(self.snapshots.values()) for one in self.stored(place)) for place in self.places)
        event = self.random.choice(["grow", "replace"] * 3 + ([] if self.is_ordinary else self.misfortunes))
        if event == "rebuild":
            self.rebuild()
        elif not is_seen:
            return
        elif self.wiped:
            self.counts[self.wiped], self.wiped = 1000, None
        elif event == "wipe":
            self.wiped = self.random.choice("kst")
            self.counts[self.wiped] = self.random.randrange(self.counts[self.wiped] // (2 if self.wiped == "k" else 4))
            self.losses += 1
        elif event == "replace":
            self.servers = self.servers[1:] + [self.server()]
        else:
            self.counts = {kind: count + self.random.randrange(-2, 30) for kind, count in self.counts.items()}
        seen[event] += 1

    def run_job(self, new, shell):
        is_odd = not self.is_ordinary and self.random.random() < 0.25
        with tempfile.TemporaryDirectory() as directory:
            saved = pathlib.Path(directory, "saved")
            saved.mkdir()
            stamp = new.time.strftime("%Y-%m-%dT%H%M%SZ")
            self.snapshots[stamp] = new
            numbers = "-".join(f"{kind}{count}" for kind, count in self.counts.items())
            mark = ".verified," if new.verified else self.random.choice((",", ",yes"))
            (saved / "about").write_text(f"consul-{stamp}-1a2b3c4d,{numbers}-i{self.index},{''.join(self.servers)},{mark}\n")
            with open(saved / "snapshot", "wb") as file:
                file.truncate(self.random.randrange(150_000, 590_000 if is_odd else 200_000))
            pathlib.Path(directory, "warnings").touch()
            settings = dict(self.limits, PATH=os.environ["PATH"], TMPDIR=directory, MESSAGE_FILE=f"{directory}/message",
                            CLUSTER="consul", SERIES="1a2b3c4d", CAPACITY=self.capacity, FAR=self.root / "remote",
                            CLAIM=self.root / "claim" if "claim" in self.places else "", REMOTE_SETTINGS="/none",
                            REMOTE="s3:b" if "remote" in self.places else "", DF_SAYS=self.random.choice(("", 10**9)),
                            BROKEN=self.random.choice(("copyto", "lsf", "delete", "")) if is_odd else "",
                            RELEASED=f"{self.released.isoformat()}Z" if self.released else "")
            job = subprocess.run(shell + ["-c", JOB], env={name: str(value) for name, value in settings.items()},
                                 capture_output=True, text=True, check=False, timeout=600)
            require(all(line.startswith("error: ") for line in job.stderr.splitlines()), f"the script says: {job.stderr}")
            seen["failed job"] += job.returncode != 0
            seen["room made"] += "to make room" in job.stdout
            return job.returncode, pathlib.Path(directory, "message").read_text()

    def within_limits(self, snapshots):
        kept = set()
        for name, period in PERIODS.items():
            newest = sorted({period(one.time): one for one in sorted(snapshots)}.values(), reverse=True)
            kept.update((newest + [min(snapshots)])[:self.limits[name]])
        return kept

    def check(self, place, before, new):
        after = self.stored(place)
        removed = {one for one in before - after if not self.released or one.time > self.released}
        own = sorted(one for one in before if one.cluster == new.cluster)
        verified = [one for one in own if one.verified]
        if own and own[-1].losses < new.losses and (not self.released or own[-1].time > self.released):
            self.lost[place].update(own[-1:] + verified[-1:])
        require(not removed & self.lost[place], "the last copy from before a loss was removed")
        require(all(one.cluster == new.cluster for one in removed), "a file of another cluster was removed")
        require(new in after or before <= after, "snapshots were removed for one that was not stored")
        require(not verified or any(one.verified for one in after), "the last verified snapshot was removed")
        require(not self.is_ordinary or after == self.within_limits(before | {new}), "an ordinary history has left its limits")
        seen["full claim"] += place == "claim" and new not in after
        seen["copy held"] += bool(self.lost[place] & after)

    def step(self, shell):
        self.change()
        new = Snapshot(self.time, self.cluster, self.losses, self.is_ordinary or self.random.random() < 0.7)
        before = {place: self.stored(place) for place in self.places}
        code, message = self.run_job(new, shell)
        for place in self.places:
            self.check(place, before[place], new)
        require(all(path.exists() for path in self.others), "a file that is not of this schedule was removed")
        require(not self.is_ordinary or (code, message) == (0, ""), f"an ordinary job says: {message}")
        if code == 0 and "warning" not in message and any(self.lost.values()):
            require(message.startswith("held: "), "the job does not tell of a loss")

    def run(self, shell):
        """After a release, any history goes on as an ordinary one."""
        for _ in range(JOBS):
            self.step(shell)
        self.released, self.is_ordinary, self.capacity = self.time, True, 10**9
        self.lost = {place: set() for place in self.places}
        for _ in range(3):
            self.step(shell)


def main():
    seeds, first, shell = int(sys.argv[1]), int((sys.argv[2:] or [1])[0]), sys.argv[3:] or ["/bin/sh"]
    violated = 0
    for seed in range(first, first + seeds):
        with tempfile.TemporaryDirectory() as root:
            try:
                History(seed, pathlib.Path(root)).run(shell)
                print(f"ok seed {seed}")
            except Violation as rule:
                violated += 1
                print(f"not ok seed {seed}: {rule}", *(f"#   {path}" for path in sorted(pathlib.Path(root).glob("*/*"))), sep="\n")
    print(f"# {seeds} histories, {violated} violated a rule;", ", ".join(f"{name}: {count}" for name, count in sorted(seen.items())))
    return violated > 0


sys.exit(main())
