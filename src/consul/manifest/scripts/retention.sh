# shellcheck shell=sh
# Decides which snapshots stay, from their names alone (consul/backup/stored.h). Jobs and `snapshot list` both use it.

# Reads the lines "BYTES NAME" of one schedule in one place, and prints "BYTES NAME CLUSTER VERDICT [REASON]", oldest first.
#   held     predates a loss, or belongs to another cluster
#   keep     is needed beyond the limits: for example the newest snapshot, or the proof of a loss
#   spare    is within the limits
#   surplus  is beyond all limits
# A REASON that starts with "over-limit" describes a loss that is not held because MAX_HOLDS other losses are held.
# MAX_HOLDS is a number or "all". RELEASED is described at schedule_release_until in consul/backup/schedule.h.
#
# NEW is the name of the job's own snapshot. PENDING means that NEW does not fit into the PVC. The output is then
# "PRICE BYTES NAME VERDICT" for each file that may be removed to make room. Files with a lower price are removed first,
# and the verdict is "held" for each file whose removal affects a hold.
judge() { # [NEW [PENDING]]
	sort -u -k 2 | awk -v new_name="${1:-}" -v pending="${2:-}" -v release="${RELEASED:-}" -v keeps_verified="${unproved:-}" \
		-v held_file="${held_file:-/dev/null}" -v max_holds="${MAX_HOLDS:-4}" \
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

	function is_counted(file, kind) { return (file, kind) in count }

	function keep(file, how, at_price) {
		if (!file)
			return
		if (verdict[file] == "surplus" || verdict[file] == "spare")
			verdict[file] = how
		if (at_price > price[file])
			price[file] = at_price
	}

	# A loss has the files to hold (members), among them the best copy of the lost data. Losses of several kinds that the
	# same snapshot reveals are one event, and need one hold.
	function add_loss(kind, event, before, after, why) {
		losses++
		loss_kind[losses] = kind
		loss_event[losses] = event
		loss_before[losses] = before
		loss_after[losses] = after
		loss_reason[losses] = why
		return losses
	}

	function add_with_verified(loss, file) {
		members[loss] = members[loss] " " file
		while (file && !verified[file])
			file = earlier[file]
		if (file)
			members[loss] = members[loss] " " file
	}

	# The first snapshot after the loss stays as its proof: the hold must last when the data grows again. A job may have run
	# in the middle of the loss, so the snapshot from before the decline is held, too.
	function add_decline(after, kind,    file, top, loss) {
		file = earlier[after]
		while (file && !(is_counted(file, kind) && is_loss(kind, count[file, kind], count[after, kind])))
			file = earlier[file]
		# The names do not tell which of two snapshots from the same second came first.
		if (!file || (kind == INDEX && time[file] == time[after]))
			return
		top = file
		while (is_counted(earlier[top], kind) && is_released(earlier[top]) == is_released(file) &&
		       count[top, kind] < count[earlier[top], kind] * 0.9)
			top = earlier[top]
		loss = add_loss(kind, after, count[top, kind], count[after, kind],
			sprintf("%s went from %.0f to %.0f", title[kind], count[top, kind], count[after, kind]))
		if (!is_released(file))
			add_with_verified(loss, earlier[after])
		add_with_verified(loss, file)
		add_with_verified(loss, top)
		best_copy[loss] = top
		proof[loss] = after
	}

	# Compares each snapshot with the highest number since the last loss. What the cluster contained at the time of a release
	# counts as well, because no snapshot may have recorded that the data was back.
	function find_losses(kind,    file, peak, is_past_release) {
		peak = 0
		for (file = 1; file <= NR; file++) {
			if ((file in foreign) || !is_counted(file, kind) || is_released(file))
				continue
			if (measured_at != "" && time[file] >= measured_at && !is_past_release++ && measured[kind] > peak)
				peak = measured[kind]
			if (is_loss(kind, peak, count[file, kind])) {
				add_decline(file, kind)
				peak = 0
			}
			if (count[file, kind] > peak)
				peak = count[file, kind]
		}
	}

	function records_of(file,    kind, sum) {
		for (kind = KEYS; kind < INDEX; kind++)
			if (is_counted(file, kind))
				sum += count[file, kind]
		return sum + 0
	}

	# Each other cluster is one loss. Its best copy is the newest snapshot that has nearly as many records as its largest.
	function add_foreign(file, id,    loss) {
		foreign[file] = 1
		if (!(id in loss_of_cluster))
			loss_of_cluster[id] = add_loss(SERVERS, id, 0, 0, "the newest snapshot is of other servers")
		loss = loss_of_cluster[id]
		members[loss] = members[loss] " " file
		if (records_of(file) > loss_before[loss])
			loss_before[loss] = records_of(file)
		if (records_of(file) >= loss_before[loss] * 0.9)
			best_copy[loss] = file
	}

	# A name that does not tell its cluster counts as that of the next snapshot.
	function find_other_clusters(    file, next_id, present) {
		for (file = NR; file >= 1; file--) {
			if (cluster[file] != "")
				next_id = cluster[file] = root(cluster[file])
			counts_as[file] = next_id
			if (present == "" || (file == new && cluster[file] != ""))
				present = next_id
		}
		for (file = 1; file <= NR; file++)
			if (counts_as[file] != "" && counts_as[file] != present && !is_released(file))
				add_foreign(file, counts_as[file])
	}

	# Links the snapshots by earlier[], starting from newest. Snapshots of other clusters are skipped, unless with_unheld is
	# set and they are not held.
	function link_history(with_unheld,    file) {
		newest = 0
		for (file = 1; file <= NR; file++) {
			if ((file in foreign) && (!with_unheld || verdict[file] == "held"))
				continue
			earlier[file] = newest
			newest = file
		}
	}

	function is_near(one, other) { return one <= other * 2 + 2 && other <= one * 2 + 2 }

	function are_similar(one, other) {
		return loss_kind[one] == loss_kind[other] && is_near(loss_before[one], loss_before[other]) &&
			is_near(loss_after[one], loss_after[other])
	}

	# The amount that was lost, divided by ten for each similar loss that is already held. Services and tokens count less than
	# keys, because applications create most of them again.
	function weight(loss,    kind) {
		kind = loss_kind[loss]
		return (loss_before[loss] - loss_after[loss]) / (kind == KEYS || kind == SERVERS ? 1 : kind == BYTES ? 65536 : 10) * discount[loss]
	}

	# The largest loss of each kind comes first, so that services which come and go never displace lost keys. Among equal
	# losses the newest comes first, and then the oldest.
	function outranks(newer, older) {
		if ((loss_kind[newer] in held_kinds) != (loss_kind[older] in held_kinds))
			return loss_kind[older] in held_kinds
		if (weight(newer) != weight(older))
			return weight(newer) > weight(older)
		return discount[newer] == 1
	}

	function give_rank(event,    loss, other) {
		rank[event] = ++holds
		for (loss = 1; loss <= losses; loss++) {
			if (loss_event[loss] != event)
				continue
			held_kinds[loss_kind[loss]] = 1
			for (other = 1; other <= losses; other++)
				if (are_similar(loss, other))
					discount[other] /= 10
		}
	}

	# Ranks up to max_holds events, starting with 1 for the most important, which is that of main_loss.
	function rank_losses(    loss, best) {
		for (loss = 1; loss <= losses; loss++)
			discount[loss] = 1
		while (max_holds == "all" || holds < max_holds + 0) {
			best = 0
			for (loss = 1; loss <= losses; loss++)
				if (!(loss_event[loss] in rank) && (!best || outranks(loss, best)))
					best = loss
			if (!best)
				return
			if (!holds)
				main_loss = best
			give_rank(loss_event[best])
		}
	}

	function hold(loss,    files, left, file, at_price) {
		at_price = HELD + holds - rank[loss_event[loss]]
		for (left = split(members[loss], files, " "); left > 0; left--) {
			file = files[left]
			keep(file, "keep", at_price)
			if (verdict[file] != "held")
				reason[file] = loss_reason[loss]
			verdict[file] = "held"
		}
		keep(proof[loss], "keep", at_price)
	}

	function hold_losses(    loss) {
		for (loss = 1; loss <= losses; loss++)
			if (loss_event[loss] in rank)
				hold(loss)
			else if (holds && reason[best_copy[loss]] == "")
				reason[best_copy[loss]] = "over-limit " loss_reason[loss]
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
			keep(file, "spare", SPARE)
			left--
		}
	}

	# A full PVC always retains one snapshot, and a verified one. If there are holds, the best copy from before the main loss
	# takes that role from the newest snapshot, so that holds need no additional room. Size is the only sign of a loss in
	# names without numbers.
	function keep_last_resorts(    file, has_newest, has_verified, has_larger, main_copy, last_price) {
		main_copy = best_copy[main_loss]
		last_price = HELD + holds
		keep(new, "keep", NEVER)
		keep(main_copy, "keep", NEVER)
		keep(proof[main_loss], "keep", last_price + 1)
		for (file = newest; file; file = earlier[file]) {
			if (file == new && pending)
				continue
			if (!has_newest++)
				keep(file, "keep", main_copy ? last_price : NEVER)
			if (verified[file] && !has_verified++)
				keep(file, "keep", verified[main_copy] ? last_price : NEVER)
			if (verified[file] && keeps_verified && price[file] <= SPARE)
				keep(file, "keep", NEVER)
			if (bytes[file] > 2 * bytes[new ? new : newest] && !is_released(file) && !has_larger++ && price[file] <= SPARE)
				keep(file, "keep", NEVER)
		}
	}

	function read_release(    fields, kind) {
		gsub(/:/, "", release)
		split(release, fields, " ")
		released = fields[1] ""
		measured_at = fields[2] ""
		for (kind = KEYS; kind <= BYTES; kind++)
			measured[kind] = fields[kind + 2] + 0
	}

	BEGIN {
		split("keys,service instances,ACL tokens,the raft index,the size in bytes", title, ",")
		KEYS = 1; INDEX = 4; BYTES = 5; SERVERS = 6
		SPARE = 1; HELD_ELSEWHERE = 2; HELD = 3; NEVER = 1000000
		read_release()
		while ((getline held_name <held_file) > 0)
			held_anywhere[held_name] = 1
	}
	{
		line[NR] = $0
		bytes[NR] = $1 + 0
		time[NR] = substr($2, match($2, /T[0-9]+Z/) - 10, 18)
		verified[NR] = $2 ~ /\.verified\.snap$/
		verdict[NR] = "surplus"
		price[NR] = 0
		if ($2 in held_anywhere)
			keep(NR, "keep", HELD_ELSEWHERE)
		if ($2 == new_name)
			new = NR
		if (match($2, /\.k[0-9]*-s[0-9]*-t[0-9]*-i[0-9]*-c[0-9a-f]*\./))
			read_content(substr($2, RSTART + 1, RLENGTH - 2))
	}
	END {
		find_other_clusters()
		link_history(0)
		for (kind = KEYS; kind <= BYTES; kind++)
			find_losses(kind)
		rank_losses()
		hold_losses()
		link_history(1)
		keep_each("snapshot", last + 0)
		keep_each("day", daily + 0)
		keep_each("week", weekly + 0)
		keep_each("month", monthly + 0)
		keep_last_resorts()
		for (file = 1; file <= NR; file++)
			if (!pending)
				print line[file], (cluster[file] == "" ? "-" : substr(cluster[file], 2)), verdict[file], reason[file]
			else if (price[file] < NEVER)
				print price[file], line[file], (price[file] > SPARE ? "held" : verdict[file])
	}'
}

# The names with this verdict in the lines of judge.
names_of() { awk -v wanted="$1" '$4 == wanted { print $2 }'; } # VERDICT

# The end of a snapshot's name, after its time and series, for grep -E.
# shellcheck disable=SC2034
name_end='(\.k[0-9]*-s[0-9]*-t[0-9]*-i[0-9]*-c[0-9a-f]*)?(\.verified)?\.snap'
