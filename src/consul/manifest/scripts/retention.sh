# shellcheck shell=sh
# This script decides which snapshots to keep, based only on their names and sizes (consul/model/journal/stored.h). Both the
# jobs and `snapshot list` use it.

# Reads lines of the form "BYTES NAME" for the snapshots of one schedule in one storage location. Prints "BYTES NAME
# CLUSTER VERDICT [REASON]" for each snapshot, oldest first. A "loss" is a large drop in the number of keys, services or
# tokens between snapshots, a large drop in size, or a decrease of the Raft index. The verdicts are:
#   held     The snapshot predates a loss, or belongs to another cluster, and is protected from deletion.
#   keep     The snapshot is needed regardless of the limits, for example as the newest one, or as proof of a loss.
#   spare    The snapshot is within the retention limits.
#   surplus  The snapshot is beyond all retention limits.
# A REASON that starts with "over-limit" describes a loss that is not held because MAX_HOLDS other losses are held.
# MAX_HOLDS is a number or "all". For RELEASED, see schedule_release_until in tasks/backup/schedule/schedule.h.
# For RESTORED, see schedule_note_restore there.
#
# NEW is the name of the job's own snapshot. PENDING means that NEW does not fit into the PVC. The output is then "PRICE
# BYTES NAME VERDICT" for each file that may be removed to free space. Files with a lower price are removed first, and
# the verdict is "held" for each file whose removal affects a hold.
judge() { # [NEW [PENDING]]
	sort -u -k 2 | awk -v new_name="${1:-}" -v pending="${2:-}" -v release="${RELEASED:-}" -v keeps_verified="${unproved:-}" \
		-v held_file="${held_file:-/dev/null}" -v max_holds="${MAX_HOLDS:-4}" -v restored="${RESTORED:-}" \
		-v last="$KEEP" -v daily="${KEEP_DAILY:-0}" -v weekly="${KEEP_WEEKLY:-0}" -v monthly="${KEEP_MONTHLY:-0}" '
	function root(id) {
		while (id in joined)
			id = joined[id]
		return id
	}

	# Snapshots that share a server ID belong to the same cluster.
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

	# Services and their login tokens are created and deleted with pods, so they need a larger drop than keys to be
	# treated as a loss.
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

	# Each loss has a list of files to hold (members), which includes the best copy of the lost data. If the same
	# snapshot reveals losses of several kinds, they form one event, and use one hold.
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

	# The first snapshot after a loss is kept as proof, so that the hold persists when the data grows again. A job
	# might have run while the data was being lost, so the snapshot from before the decline started is also held.
	function add_decline(after, kind,    file, top, loss) {
		file = earlier[after]
		while (file && !(is_counted(file, kind) && is_loss(kind, count[file, kind], count[after, kind])))
			file = earlier[file]
		# The names do not show which of two snapshots from the same second was saved first.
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

	# Compares each snapshot with the highest count since the last loss. The counts that were measured in the
	# cluster when holds were released are included, because possibly no snapshot recorded that the data was back.
	# New servers are compared with the lost ones only from the restore on.
	function find_losses(kind,    file, peak, is_past_release, lost_peak) {
		peak = 0
		for (file = 1; file <= NR; file++) {
			if (file == first_of_new) {
				lost_peak = peak
				peak = 0
			}
			if (file == first_restored && lost_peak > peak)
				peak = lost_peak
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

	# Each other cluster is treated as one loss. Its best copy is its newest snapshot that has at least 90 percent
	# of the records of its largest snapshot.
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

	# Once new servers have saved the data that was restored from other servers, both count as one cluster.
	function follow_restore(    fields, file, first, source, target) {
		if (split(restored, fields, " ") != 3)
			return
		source = join(fields[1])
		target = join(fields[2])
		for (file = 1; file <= NR && root(source) != root(target); file++) {
			if (cluster[file] == "" || root(cluster[file]) != root(target))
				continue
			first = first ? first : file
			if (is_counted(file, INDEX) && count[file, INDEX] > fields[3] + 0) {
				first_of_new = first
				first_restored = file
				join(fields[1] fields[2])
			}
		}
	}

	# A snapshot whose name has no cluster ID is assigned to the cluster of the next snapshot.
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

	# Returns the amount that was lost, divided by ten for each similar loss that is already held. Services and
	# tokens weigh less than keys, because applications recreate most of them.
	function weight(loss,    kind) {
		kind = loss_kind[loss]
		return (loss_before[loss] - loss_after[loss]) / (kind == KEYS || kind == SERVERS ? 1 : kind == BYTES ? 65536 : 10) * discount[loss]
	}

	# The largest loss of each kind ranks first, so that short-lived services never displace lost keys. Among equal
	# losses, the newest ranks first, followed by the oldest.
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

	# Ranks up to max_holds events. Rank 1 is the most important event, and main_loss is set to its loss.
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

	# Weeks start on Monday. Years are counted from March, so that a leap day is the last day of its year.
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

	# Keeps the newest snapshot of each period that has a snapshot. If there are fewer periods than the limit, also
	# keeps the oldest snapshot.
	function keep_each(unit, left,    file, period) {
		for (file = newest; file && left > 0; file = earlier[file]) {
			if (period_of(file, unit) == period && earlier[file])
				continue
			period = period_of(file, unit)
			keep(file, "spare", SPARE)
			left--
		}
	}

	# Even a full PVC retains at least one snapshot, and one verified snapshot. If there are holds, the retained
	# snapshot is the best copy from before the main loss instead of the newest snapshot, so that holds need no
	# additional space. For names without record counts, the size is the only sign of a loss.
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
		follow_restore()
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

# Reads the output of judge, and prints the names that have this verdict.
names_of() { awk -v wanted="$1" '$4 == wanted { print $2 }'; } # VERDICT

# This pattern for grep -E matches the part of a snapshot's name after its time and series.
# shellcheck disable=SC2034
name_end='(\.k[0-9]*-s[0-9]*-t[0-9]*-i[0-9]*-c[0-9a-f]*)?(\.verified)?\.snap'
