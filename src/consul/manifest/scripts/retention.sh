# shellcheck shell=sh
# Decides which snapshots stay, from their names alone (consul/backup/stored.h). Jobs and `snapshot list` both use it.

# Reads the lines "BYTES NAME" of one schedule in one place, and prints "BYTES NAME CLUSTER VERDICT [REASON]", oldest first.
#   held     stays until a user releases it: it is from before a loss, or of another cluster
#   keep     stays, also in a full claim
#   spare    stays, unless a full claim needs its room
#   surplus  is beyond all limits
# NEW is the name of the job's own snapshot. While it is PENDING, it replaces neither the newest nor the newest verified one.
judge() { # [NEW [PENDING]]
	sort -u -k 2 | awk -v new_name="${1:-}" -v pending="${2:-}" -v released="${RELEASED:-}" -v keeps_verified="${unproved:-}" \
		-v held_file="${held_file:-/dev/null}" \
		-v last="$KEEP" -v daily="${KEEP_DAILY:-0}" -v weekly="${KEEP_WEEKLY:-0}" -v monthly="${KEEP_MONTHLY:-0}" '
	function root(id) {
		while (id in joined)
			id = joined[id]
		return id
	}

	# Snapshots that share an ID are of one cluster.
	function join(ids,    at, id, first) {
		for (at = 1; at < length(ids); at += 6) {
			id = root("c" substr(ids, at, 6))
			if (!(id in seen))
				seen[id] = NR
			if (first == "")
				first = id
			else if (id != first && seen[id] < seen[first])
				first = joined[first] = id
			else if (id != first)
				joined[id] = first
		}
		return first
	}

	function read_content(text,    parts, part) {
		split(text, parts, "-")
		for (part = 1; part <= INDEX; part++)
			if (length(parts[part]) > 1)
				count[NR, part] = substr(parts[part], 2) + 0
		count[NR, BYTES] = bytes[NR]
		cluster[NR] = join(substr(parts[5], 2))
	}

	function is_released(file) { return time[file] <= released }

	# Services and their login tokens come and go with pods, so more of them must be missing than of keys.
	function is_loss(kind, before, after) {
		if (kind == INDEX)
			return after < before
		if (kind == KEYS)
			return after * 2 <= before && (before - after >= 5 || (after == 0 && before > 0))
		return after * 4 <= before && before - after >= (kind == BYTES ? 65536 : 10)
	}

	function hold(file, why) {
		if (verdict[file] != "held")
			reason[file] = why
		verdict[file] = "held"
	}

	function keep(file, how) {
		if (file && (verdict[file] == "surplus" || verdict[file] == "spare"))
			verdict[file] = how
	}

	function has(file, kind) { return (file, kind) in count && !is_released(file) }

	function hold_with_verified(file, why) {
		hold(file, why)
		while (file && !verified[file])
			file = earlier[file]
		if (file)
			hold(file, why)
	}

	# The first snapshot after the loss stays as its proof: the hold must last when the data grows again. A job may have run
	# in the middle of the loss, so the snapshot from before the decline is held, too.
	function hold_loss(after, kind,    file, top, why) {
		for (file = earlier[after]; !has(file, kind) || !is_loss(kind, count[file, kind], count[after, kind]);)
			file = earlier[file]
		for (top = file; has(earlier[top], kind) && count[top, kind] < count[earlier[top], kind] * 0.9;)
			top = earlier[top]
		why = sprintf("%s went from %.0f to %.0f", title[kind], count[top, kind], count[after, kind])
		hold_with_verified(earlier[after], why)
		hold_with_verified(file, why)
		hold_with_verified(top, why)
		keep(after, "keep")
	}

	# Compares each snapshot with the highest number since the last loss.
	function find_losses(kind,    file, peak) {
		peak = 0
		for (file = 1; file <= NR; file++) {
			if (!(file in earlier) || !has(file, kind))
				continue
			if (is_loss(kind, peak, count[file, kind])) {
				hold_loss(file, kind)
				peak = 0
			}
			if (count[file, kind] > peak)
				peak = count[file, kind]
		}
	}

	# A name that does not tell its cluster counts as that of the next snapshot. Links the other snapshots by earlier[].
	function find_other_clusters(    file, next_id, present) {
		for (file = NR; file >= 1; file--) {
			if (cluster[file] != "")
				next_id = cluster[file] = root(cluster[file])
			counts_as[file] = next_id
			if (present == "" || (file == new && cluster[file] != ""))
				present = next_id
		}
		for (file = 1; file <= NR; file++) {
			if (counts_as[file] != "" && counts_as[file] != present && !is_released(file)) {
				hold(file, "the newest snapshot is of other servers")
				continue
			}
			earlier[file] = newest + 0
			newest = file
		}
	}

	# Weeks begin on Monday. Years are counted from March, so that a leap day comes last.
	function week_of(date,    year, month, days) {
		year = substr(date, 1, 4) - (substr(date, 6, 2) + 0 < 3)
		month = (substr(date, 6, 2) + 9) % 12
		days = year * 365 + int(year / 4) - int(year / 100) + int(year / 400) + int((153 * month + 2) / 5)
		return int((days + substr(date, 9, 2) + 1) / 7)
	}

	function period_of(file, unit) {
		if (unit == "snapshot")
			return file
		if (unit == "week")
			return week_of(time[file])
		return substr(time[file], 1, unit == "day" ? 10 : 7)
	}

	# The newest snapshot of each period that has one; and the oldest of all, while there are too few periods.
	function keep_each(unit, left,    file, period) {
		for (file = newest; file && left > 0; file = earlier[file]) {
			if (period_of(file, unit) == period && earlier[file])
				continue
			period = period_of(file, unit)
			keep(file, "spare")
			left--
		}
	}

	# Size is the only sign of a loss in names without numbers.
	function keep_last_resorts(    file, has_newest, has_verified, has_larger) {
		keep(new, "keep")
		for (file = newest; file; file = earlier[file]) {
			if (file == new && pending)
				continue
			if (!has_newest++)
				keep(file, "keep")
			if (verified[file] && (!has_verified++ || keeps_verified))
				keep(file, "keep")
			if (bytes[file] > 2 * bytes[new ? new : newest] && !is_released(file) && !has_larger++)
				keep(file, "keep")
		}
	}

	BEGIN {
		split("keys,service instances,ACL tokens,the raft index,the size in bytes", title, ",")
		KEYS = 1; INDEX = 4; BYTES = 5
		gsub(/:/, "", released)
		while ((getline held_name <held_file) > 0)
			held_anywhere[held_name] = 1
	}
	{
		line[NR] = $0
		bytes[NR] = $1 + 0
		time[NR] = substr($2, match($2, /T[0-9]+Z/) - 10, 18)
		verified[NR] = $2 ~ /\.verified\.snap$/
		verdict[NR] = ($2 in held_anywhere) ? "keep" : "surplus"
		if ($2 == new_name)
			new = NR
		if (match($2, /\.k[0-9]*-s[0-9]*-t[0-9]*-i[0-9]*-c[0-9a-f]*\./))
			read_content(substr($2, RSTART + 1, RLENGTH - 2))
	}
	END {
		find_other_clusters()
		for (kind = KEYS; kind <= BYTES; kind++)
			find_losses(kind)
		keep_each("snapshot", last + 0)
		keep_each("day", daily + 0)
		keep_each("week", weekly + 0)
		keep_each("month", monthly + 0)
		keep_last_resorts()
		for (file = 1; file <= NR; file++)
			print line[file], (cluster[file] == "" ? "-" : substr(cluster[file], 2)), verdict[file], reason[file]
	}'
}

# The names with this verdict in the lines of judge.
names_of() { awk -v wanted="$1" '$4 == wanted { print $2 }'; } # VERDICT

# The end of a snapshot's name, after its time and series, for grep -E.
# shellcheck disable=SC2034
name_end='(\.k[0-9]*-s[0-9]*-t[0-9]*-i[0-9]*-c[0-9a-f]*)?(\.verified)?\.snap'
