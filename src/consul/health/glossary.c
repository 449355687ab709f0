#include "consul/health/glossary.h"

#include <stddef.h>

#include "util/str.h"

const struct glossary_word glossary[] = {
	{ "quorum", NULL, "How many voters must be alive: more than half of them",
	  "The servers agree by raft. Raft elects a leader, and accepts a write, only when more than half of the "
	  "voters "
	  "agree: 2 of 3, 3 of 5. That number is the quorum. With fewer there is no leader, Consul accepts no writes, "
	  "and reads fail, unless they allow stale data.\n\n"
	  "Dead voters still count: if two of five are gone, three are left, which is just the quorum of five. So "
	  "remove "
	  "servers that will not return from raft (`kubectl consul reap`, `kubectl consul scale`). If the quorum is "
	  "lost "
	  "for good: `kubectl consul recover`." },
	{ "tolerance", "tolerates", "How many more servers may fail before the quorum is lost",
	  "The number of live voters minus the quorum. \"tolerates 1 failure\": one more server may fail, and the "
	  "cluster "
	  "still works. \"tolerates no failure\": it works, but the next failure stops it.\n\n"
	  "    voters   quorum   tolerates\n"
	  "    1        1        0\n"
	  "    2        2        0\n"
	  "    3        2        1\n"
	  "    4        3        1\n"
	  "    5        3        2\n"
	  "    7        4        3\n\n"
	  "An even number tolerates no more failures than the odd number below it, and has one more server that can "
	  "fail. While a server restarts, the cluster tolerates one failure less." },
	{ "voter", "voters", "A server whose vote counts in raft",
	  "A server that joins first copies the log. When it has been stable for some seconds (autopilot's "
	  "server_stabilization_time), autopilot makes it a voter. Only then does `kubectl consul` add or replace the "
	  "next "
	  "server: a pod of `kubectl consul deploy` is ready when its server is a voter.\n\n"
	  "\"2/3 voters\" means that two of three servers are alive and vote." },
	{ "leader", NULL, "The one server that accepts all writes",
	  "The voters elect it. If it crashes, the others notice after a while and elect another one: after about two "
	  "seconds with the settings of `kubectl consul deploy`, and after up to 20 with Consul's defaults. Until then "
	  "Consul accepts no writes. `kubectl consul failover` measures this time.\n\n"
	  "If \"no leader\" lasts, there is no quorum, or the voters do not reach each other." },
	{ "raft", "peers", "How the servers agree on the data",
	  "Each change is an entry in a log that every server has. The leader appends the entry, and it is valid when "
	  "a "
	  "quorum has it. The servers that take part are the peers (`consul operator raft list-peers`). The log has "
	  "them "
	  "as well, each with its id and address.\n\n"
	  "The column RAFT shows the role of a server (leader, follower), and LAG how many entries it is behind the "
	  "leader." },
	{ "member", "members", "A server (or client) in Consul's gossip",
	  "By gossip (serf), Consul's agents find each other and notice which ones are dead. A member is alive, "
	  "failed, "
	  "leaving or left. This list is not the list of raft peers: a server can be alive in gossip and not a voter, "
	  "or "
	  "failed and still a peer whose vote is missing.\n\n"
	  "The column MEMBER shows the status that the other servers have for a server, and SEEN how many of the "
	  "servers "
	  "that answered have it as alive. `kubectl consul health --members` shows the list." },
	{ "verdict", NULL, "HEALTHY, DEGRADED or CRITICAL: the first line of health",
	  "HEALTHY: every server is a live voter, and all agree on the leader. Exit code 0.\n"
	  "DEGRADED: there is a leader and a quorum, but something is broken or missing. Exit code 3.\n"
	  "CRITICAL: no leader or no quorum, or no server answered. Exit code 2.\n\n"
	  "Below the table are the findings: what is wrong, why, and which command to type next. Warnings do not "
	  "change "
	  "the verdict." },
	{ "autopilot", "min_quorum", "How Consul handles servers that come and go",
	  "Autopilot makes stable servers voters. It removes dead servers when others have replaced them "
	  "(cleanup_dead_servers), but always leaves at least min_quorum voters. `kubectl consul scale` sets "
	  "min_quorum to "
	  "what the number of servers needs." },
	{ NULL, NULL, NULL, NULL },
};

const struct glossary_word *glossary_find(const char *name)
{
	for (const struct glossary_word *word = glossary; word->name; word++)
		if (str_equal_nocase(word->name, name) || (word->other && str_equal_nocase(word->other, name)))
			return word;
	return NULL;
}
