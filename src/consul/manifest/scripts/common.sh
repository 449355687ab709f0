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

hundredths() { read -r uptime _ </proc/uptime && echo $((${uptime%.*} * 100 + 1${uptime#*.} - 100)); }

timed() { # TITLE COMMAND...
	title=$1 began=$(hundredths)
	shift
	"$@"
	took=$(($(hundredths) - began))
	printf '%s: %d.%02d s\n' "$title" $((took / 100)) $((took % 100))
}
