# shellcheck shell=sh
# What all scripts for snapshots share. They only define functions, and get their settings from the environment
# (consul/manifest/snapshot_pod.h). Kubernetes turns two dollar signs into one, so the scripts have no such pair.
set -eu
export LC_ALL=C

# health quotes MESSAGE_FILE, the container's termination message.
fail() {
	printf %s "$*" | tr '\n' ' ' >"$MESSAGE_FILE"
	echo "error: $*" >&2
	exit 1
}

# The last container of a job puts the warnings into its termination message.
warn() { echo "warning: $*" | tee -a "$TMPDIR/warnings"; }

# Jobs and temporary pods can run at the same time, so each temporary name in a PVC or a remote contains such an ID.
random_id() { head -c 2048 /dev/urandom | tr -cd 0-9a-f | cut -c 1-16; }

# A job runs for at most 30 minutes. Temporary files from before this time, in seconds since 1970, are abandoned.
abandoned_before() { echo $(($(date +%s) - 3600)); }

name_time() { date -u -d "@$1" +%Y-%m-%dT%H%M%SZ; } # SECONDS

hundredths() { read -r uptime _ </proc/uptime && echo $((${uptime%.*} * 100 + 1${uptime#*.} - 100)); }

timed() { # TITLE COMMAND...
	title=$1 began=$(hundredths)
	shift
	"$@"
	took=$(($(hundredths) - began))
	printf '%s: %d.%02d s\n' "$title" $((took / 100)) $((took % 100))
}
