#!/usr/bin/env python3
"""Random histories against the scripts with which a job stores its snapshot: retention.py SEEDS [FIRST [SHELL...]].

Each seed runs a general history, and one of three special ones: jobs that overlap, a cluster that shrinks regularly, or a loss
that repeats after a release. The first seed also runs one with undo copies. The PVC and the remote are directories; dd, df, date
and rclone are stand-ins. A history knows its own losses, so no rule here repeats how the script finds one. RETENTION_SCRIPTS
names another directory with the scripts.
"""
import collections
import datetime
import os
import pathlib
import random
import re
import signal
import subprocess
import sys
import tempfile
import time as clock

SCRIPTS = pathlib.Path(os.environ.get("RETENTION_SCRIPTS", pathlib.Path(__file__).parents[2] / "src/consul/manifest/scripts"))
STAND_INS = r"""
unused() {
    { stat -c %s "$CLAIM"/* "$CLAIM"/.[!.]* 2>/dev/null || true; } |
        awk -v left="$CAPACITY" '{ left -= $1 } END { print (left > 0 ? left : 0) }'
}
df() { echo "disk 0 0 $((${DF_SAYS:-$(unused)} / 1024)) 1% /"; }
date() { if [ "$1" = +%s ]; then echo "$NOW"; else command date "$@"; fi; }
# At the step PAUSE it stops halfway and reads an order. After "cut" it reports success without writing the rest.
write() { # STEP BYTES
    [ "$1" = "$PAUSE" ] || { head -c "$2" "$saved"; return; }
    head -c 1000 "$saved"
    : >"$TMPDIR/paused"
    read -r order
    [ "$order" = cut ] || tail -c +1001 "$saved"
}
dd() {
    left=$(unused)
    write claim $((left < bytes ? left : bytes)) >"${2#of=}"
    [ "$left" -ge "$bytes" ] || { echo 'dd: No space left on device'; false; }
}
rclone() {
    case $1 in
    "$BROKEN") [ "$1" != lsf ] || (cd "$FAR" && stat -c '%s %n' * | sed 'n;d'); echo refused >&2; return 1 ;;
    copyto) write remote "$bytes" >"$FAR/${4##*/}.0f1e.partial" && mv "$FAR/${4##*/}.0f1e.partial" "$FAR/${4##*/}" ;;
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


def seconds_of(time):
    return int(time.replace(tzinfo=datetime.timezone.utc).timestamp())


class Job:
    """A job that has saved its snapshot, and now stores it."""

    def __init__(self, shell, about, content, settings):
        self.directory = tempfile.TemporaryDirectory()
        self.path = pathlib.Path(self.directory.name)
        (self.path / "saved").mkdir()
        (self.path / "saved/about").write_text(about)
        (self.path / "saved/snapshot").write_bytes(content)
        (self.path / "warnings").touch()
        settings = dict(settings, PATH=os.environ["PATH"], TMPDIR=self.path, MESSAGE_FILE=self.path / "message")
        self.process = subprocess.Popen(shell + ["-c", JOB], env={name: str(value) for name, value in settings.items()}, text=True,
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE, start_new_session=True)

    def wait_for_pause(self):
        deadline = clock.monotonic() + 600
        while not (self.path / "paused").exists():
            require(self.process.poll() is None and clock.monotonic() < deadline, "a job did not start to write")
            clock.sleep(0.01)

    def kill(self):
        os.killpg(self.process.pid, signal.SIGKILL)
        self.process.communicate()
        self.directory.cleanup()

    def finish(self, order="finish"):
        """Returns the exit code and the termination message, without the parts that every successful job writes."""
        output, errors = self.process.communicate(order + "\n", timeout=600)
        with self.directory:
            require(all(line.startswith("error: ") for line in errors.splitlines()), f"the script says: {errors}")
            message = (self.path / "message").read_text()
        seen["failed job"] += self.process.returncode != 0
        seen["room made"] += "to make room" in output
        return self.process.returncode, re.sub(r" \(saved .*\)", "", message).replace("held: none\n", "")


class History:
    """Losses, rebuilds and faults in any order, with a limit of holds that is never reached."""

    def __init__(self, seed, root):
        self.random = random.Random(seed)
        self.root = root
        self.seed = seed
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
        self.contents = {}
        self.max_holds = JOBS
        self.released = None
        self.measured = ""  # what the cluster contained at the release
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

    def start_job(self, new, shell, pause=""):
        is_odd = not self.is_ordinary and self.random.random() < 0.25
        stamp = new.time.strftime("%Y-%m-%dT%H%M%SZ")
        self.snapshots[stamp] = new
        self.contents[stamp] = self.random.randbytes(self.random.randrange(150_000, 590_000 if is_odd else 200_000))
        self.new_bytes = len(self.contents[stamp])
        numbers = "-".join(f"{kind}{count}" for kind, count in self.counts.items())
        mark = ".verified," if new.verified else self.random.choice((",", ",yes"))
        settings = dict(self.limits, MAX_HOLDS=self.max_holds, CLUSTER="consul", SERIES="1a2b3c4d", CAPACITY=self.capacity,
                        FAR=self.root / "remote", CLAIM=self.root / "claim" if "claim" in self.places else "", REMOTE_SETTINGS="/none",
                        REMOTE="s3:b" if "remote" in self.places else "", DF_SAYS=self.random.choice(("", 10**9)),
                        BROKEN=self.random.choice(("copyto", "lsf", "delete", "")) if is_odd else "", PAUSE=pause,
                        RELEASED=f"{self.released.isoformat()}Z{self.measured}" if self.released else "", NOW=seconds_of(self.time))
        about = f"consul-{stamp}-1a2b3c4d,{numbers}-i{self.index},{''.join(self.servers)},{mark}\n"
        return Job(shell, about, self.contents[stamp], settings)

    def snapshot_after(self, **interval):
        self.time += datetime.timedelta(**interval)
        self.index += 1
        return Snapshot(self.time, self.cluster, self.losses, True)

    def is_everywhere(self, snapshot):
        return all(snapshot in self.stored(place) for place in self.places)

    def store_next(self, shell, **interval):
        """Runs a job that must succeed. Returns its snapshot and its message."""
        new = self.snapshot_after(**interval)
        code, message = self.start_job(new, shell).finish()
        require(code == 0 and self.is_everywhere(new), f"a job did not store its snapshot: {message}")
        return new, message

    def within_limits(self, snapshots):
        kept = set()
        for name, period in PERIODS.items():
            newest = sorted({period(one.time): one for one in sorted(snapshots)}.values(), reverse=True)
            kept.update((newest + [min(snapshots)])[:self.limits[name]])
        return kept

    def check(self, place, before, new, gives_up_holds):
        after = self.stored(place)
        removed = {one for one in before - after if not self.released or one.time > self.released}
        own = sorted(one for one in before if one.cluster == new.cluster)
        verified = [one for one in own if one.verified]
        if own and own[-1].losses < new.losses and (not self.released or own[-1].time > self.released):
            self.lost[place].update(own[-1:] + verified[-1:])
        if gives_up_holds:
            require(any((one.cluster, one.losses) != (new.cluster, new.losses) for one in after), "a full PVC gave up every hold")
            self.lost[place].clear()
            seen["holds given up"] += 1
        require(not removed & self.lost[place], "the last copy from before a loss was removed")
        require(gives_up_holds or all(one.cluster == new.cluster for one in removed), "a file of another cluster was removed")
        require(new in after or before <= after, "snapshots were removed for one that was not stored")
        require(not verified or any(one.verified for one in after), "the last verified snapshot was removed")
        require(not self.is_ordinary or after == self.within_limits(before | {new}), "an ordinary history has left its limits")
        seen["full claim"] += place == "claim" and new not in after
        seen["copy held"] += bool(self.lost[place] & after)

    def step(self, shell):
        self.change()
        new = Snapshot(self.time, self.cluster, self.losses, self.is_ordinary or self.random.random() < 0.7)
        before = {place: self.stored(place) for place in self.places}
        used = sum(path.stat().st_size for path in (self.root / "claim").iterdir())
        code, message = self.start_job(new, shell).finish()
        gives_up_holds = "too small for the held snapshots" in message
        require(not gives_up_holds or used + self.new_bytes > self.capacity, "holds were given up although the PVC had room")
        for place in self.places:
            self.check(place, before[place], new, gives_up_holds and place == "claim")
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


class OverlappingJobs(History):
    """Two jobs write at the same time. Each one finishes, is killed, or loses a part of its file without an error."""

    def check_contents(self):
        for place in self.places:
            for path in (self.root / place).glob("*.verified.snap"):
                require(path in self.others or path.read_bytes() == self.contents[path.name[7:25]],
                        "a file that is stored as verified differs from the verified snapshot")

    def partial_files(self):
        return [path for path in self.root.glob("*/*") if path not in self.others and path.suffix != ".snap"]

    def start_paused(self, shell, place):
        job = self.start_job(self.snapshot_after(seconds=self.random.randrange(1, 600)), shell, pause=place)
        job.wait_for_pause()
        for path in self.partial_files():
            if path not in self.dated:
                os.utime(path, (seconds_of(self.time),) * 2)
                self.dated.add(path)
        return job

    def overlap(self, shell, orders):
        place = self.random.choice(self.places)
        jobs = [self.start_paused(shell, place) for _ in orders]
        for number in self.random.sample(range(len(jobs)), len(jobs)):
            if orders[number] == "kill":
                jobs[number].kill()
            else:
                code, message = jobs[number].finish(orders[number])
                self.check_contents()
                require(orders[number] == "cut" or (code, message) == (0, ""), f"a job was disturbed by another one: {message}")
                require(orders[number] != "cut" or message, "a job did not report its incomplete copy")
            require(all(self.stored(one) for one in self.places), "overlapping jobs have removed every snapshot")
            seen[f"overlap with {orders[number]}"] += 1

    def run(self, shell):
        self.is_ordinary, self.capacity, self.dated = True, 10**9, set()
        self.store_next(shell, days=1)
        self.overlap(shell, ("finish", "kill"))
        for _ in range(4):
            self.overlap(shell, self.random.choices(("finish", "finish", "kill", "cut"), k=2))
        self.store_next(shell, hours=2)
        require(not self.partial_files(), "the partial file of a killed job was not removed")


class ShrinkingCluster(History):
    """Keys or services shrink every third day, and nobody releases the holds. One day, keys are really lost."""

    def run(self, shell):
        self.is_ordinary = True
        self.limits = {"KEEP": self.random.choice((1, 3))}
        self.max_holds = (4, 2, 0, 4, 2)[self.seed // 3 % 5]
        self.capacity = (10**9, 1_100_000)[self.seed // 3 % 2]
        kind, high, low = self.random.choice((("s", 40, 8), ("s", 4000, 100), ("k", 1, 0), ("k", 30, 10)))
        day_of_loss, last_copy, previous = self.random.randrange(3, 18), None, None
        for day in range(30):
            self.counts = {"k": 100, "s": 5, "t": 5}
            self.counts[kind] = low if day % 3 == 2 else high + self.random.randrange(high // 10 + 1)
            if day == day_of_loss - 1:
                self.counts["k"] = 500
            if day == day_of_loss:
                self.counts["k"], last_copy = 0, previous
            previous, message = self.store_next(shell, days=1)
            # Each hold needs the copy and the proof, and a third file if the decline lasted for two jobs.
            require(all(len(self.stored(place)) <= self.limits["KEEP"] + 3 * self.max_holds + 1 for place in self.places),
                    "held snapshots accumulate without a limit")
            if not self.max_holds:
                require("held" not in message, "a job holds snapshots although holds are disabled")
            elif last_copy:
                require(self.is_everywhere(last_copy), "recurring losses have displaced the copy from before the real loss")
            seen["limit of holds reached"] += "--max-holds" in message


class LossAfterRelease(History):
    """After a loss, a user releases the holds. Either the loss was intended, or the data is restored and may be lost again."""

    def run(self, shell):
        self.is_ordinary, self.capacity, self.limits = True, 10**9, {"KEEP": self.random.choice((1, 3))}
        for story in self.random.sample(("lost again", "intended", "restored"), 3):
            kind = self.random.choice("kst")
            self.counts = {one: 100 for one in "kst"}
            last_copy, _ = self.store_next(shell, days=1)
            self.counts[kind] = 0
            self.store_next(shell, days=1)
            self.counts[kind] = 0 if story == "intended" else 100
            self.release(last_copy)
            self.counts[kind] = 100 if story == "restored" else 0
            for day in range(6):
                _, message = self.store_next(shell, days=1)
                self.counts[kind] += 30 * (day > 2)
            if story == "lost again":
                require(self.is_everywhere(last_copy) and message.startswith("held: "), "a loss after a release is not held")
                self.release(last_copy)
                _, message = self.store_next(shell, days=1)
            require(not message and not any(last_copy in self.stored(place) for place in self.places), "a released snapshot stays")
            seen[story] += 1

    def release(self, newest_held):
        """As `snapshot schedule --release` does it."""
        self.time += datetime.timedelta(hours=1)
        self.released = newest_held.time
        self.measured = f" {self.time.isoformat()}Z {' '.join(map(str, self.counts.values()))} {self.index} 175000"


class UndoCopies(History):
    """Restores have left undo copies in both places, and the PVC becomes too small for them."""

    def add_copy(self, days_ago, changes):
        time = self.time - datetime.timedelta(days=days_ago)
        name = f"consul-{time:%Y-%m-%dT%H%M%SZ}-1a2b3c4d.k900-s5-t5-i9000-cffffff-n{changes}.undo.snap"
        for place in self.places:
            (self.root / place / name).write_bytes(bytes(600_000))
        return name

    def left(self, place):
        return {path.name for path in (self.root / place).glob("*.undo.snap")}

    def store_into_full_claim(self, shell):
        self.capacity = sum(path.stat().st_size for path in (self.root / "claim").iterdir()) + 100_000
        return self.store_next(shell, hours=1)

    def run(self, shell):
        self.is_ordinary, self.capacity, self.limits, self.places = True, 10**9, {"KEEP": 9}, ["claim", "remote"]
        old, most, few, newest, repeat = copies = [self.add_copy(*copy) for copy in ((40, 900), (4, 100), (3, 1), (2, 1), (1, 0))]
        for _ in range(3):
            _, message = self.store_next(shell, hours=1)
            require(not message and len(self.left("claim")) == 5, f"a job with enough room minds the undo copies: {message}")
        for copy in (repeat, old):
            copies_before, backups_before = self.left("claim"), self.stored("claim")
            self.store_into_full_claim(shell)
            require(copies_before - self.left("claim") == {copy}, f"{copy} was not the next undo copy to be removed")
            require(backups_before < self.stored("claim"), "an old or unchanged undo copy has displaced a backup")
        _, message = self.store_into_full_claim(shell)
        require(self.left("claim") == {most, few, newest}, "a recent undo copy was removed before the spare backups")
        require("the PVC has room for" in message, f"the job does not tell that backups are displaced: {message}")
        for backup in sorted((self.root / "claim").glob("*.verified.snap"))[:-1]:
            backup.unlink()
        _, message = self.store_into_full_claim(shell)
        require(self.left("claim") == {most, newest}, "the job has not removed the least important undo copy")
        require(f"removed {few}" in message, f"the job does not tell of a removed undo copy: {message}")
        require(self.left("remote") == set(copies), "a job has removed an undo copy from the remote")
        seen["undo copies"] += 1


def main():
    seeds, first, shell = int(sys.argv[1]), int((sys.argv[2:] or [1])[0]), sys.argv[3:] or ["/bin/sh"]
    violated = 0
    for seed in range(first, first + seeds):
        special = (OverlappingJobs, ShrinkingCluster, LossAfterRelease)[seed % 3]
        for history in (History, special, UndoCopies)[:3 if seed == first else 2]:
            with tempfile.TemporaryDirectory() as root:
                try:
                    history(seed, pathlib.Path(root)).run(shell)
                    print(f"ok seed {seed} {history.__name__}")
                except Violation as rule:
                    violated += 1
                    files = (f"#   {path}" for path in sorted(pathlib.Path(root).glob("*/*")))
                    print(f"not ok seed {seed} {history.__name__}: {rule}", *files, sep="\n")
    print(f"# {2 * seeds + 1} histories, {violated} violated a rule;", ", ".join(f"{name}: {count}" for name, count in sorted(seen.items())))
    return violated > 0


sys.exit(main())
