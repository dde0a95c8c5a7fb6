/* Defines read leases, which let a leader answer reads without asking a majority each time (reads.h), and explains
 * why they are safe. Leases are off unless volume_config.lease_drift_percent is set.
 *
 * Each AppendEntries, including a heartbeat, carries the time at which it was created, on the leader's clock. A
 * follower's answers carry the latest such time that it has heard from that leader in that term. Let s be the latest
 * time such that a majority of the voters in the configuration in force has heard a message sent at s or later. The
 * leader counts itself if it is a voter. The lease lasts until s + lease_length_ms(), which is the election timeout
 * minus the allowed clock drift. It is published with the rest of the state that a read needs (group_view.c). A read
 * takes the time after it has begun. If that time is within the lease, the read proceeds as if a majority had
 * confirmed it. Otherwise it asks the voters.
 *
 * Guarantees: Within the lease, no other leader has acknowledged a write that the read does not see. For a proof,
 * suppose that one has. Let T be this leader's term, and U the lowest higher term whose leader was elected before
 * the read began. The majority that elected it shares a voter f with the majority of the lease, because the two
 * configurations are equal or consecutive (see reads.h; the view is read after the read began). f is not this
 * leader, which publishes that it steps down before it sends its vote. So f has answered a message that this leader
 * sent in term T, at time s or later. Each way in which f could have voted in term U too early is excluded:
 *
 *  - f did not vote before that answer, or it would have rejected term T.
 *  - f did not stand for election itself, because it waits for an election timeout after hearing a leader.
 *  - f did not grant an ordinary vote request. C raft denies a vote or pre-vote while the server knows a leader
 *    (recvRequestVote). A server forgets its leader only after an election timeout: when it stands itself, or in
 *    raft_forget_silent_leader, which a standby needs in order to vote.
 *  - f did not vote because the leader's connection closed. A server that has heard a lease time waits for the
 *    election timeout in that case too, before it forgets the leader or stands (raft_lease_promised_ms).
 *  - f did not vote after a restart made it forget the leader. It drops all vote requests for an election timeout
 *    after starting (raft_lease_defers), and the start came after it heard the leader. The same applies to a replica
 *    that was replaced by a copy, or restarted after a Raft error. Only a server that starts with term 0 need not
 *    wait, because an answer is sent only when its term is durable.
 *  - f did not grant a request with permission to disrupt the leader. C raft sets that flag when a leader tells a
 *    server to stand, skips all checks for a current leader, and sets the flag again in each later term in which
 *    that candidate retries. end_permission in raft_step.c clears it for the retries, so a candidate has the flag in
 *    term U only if the leader of term U - 1 told it to stand. There is no leader between T and U. This leader has
 *    no lease in a term in which it has begun a transfer, however that ended, because its message may arrive at any
 *    time.
 *
 * So f votes in term U no earlier than one election timeout, on its own clock, after it heard this leader. The lease
 * has expired by then. The proof also relies on these facts:
 *
 *  - The leader serves reads only when an entry of its own term is committed, or if nothing was uncommitted at its
 *    election. That stays true while it leads (raft_driver_serves).
 *  - A sole voter elects itself as soon as it starts, so there is no lease while the configuration has one voter.
 *    The leader is then either that voter, which need not ask anybody, or is about to be removed.
 *  - The times that a follower sends back belong to this leadership, because they come with its term, and a node
 *    leads at most once in a term.
 *
 * Threads: lease_length_ms has no state, so any thread may call it. The volume's thread computes the lease, and
 * readers on any thread use the published value.
 *
 * Failures: Leases assume that no node's clock runs more than lease_drift_percent faster than another's. Only
 * elapsed time counts, measured with CLOCK_BOOTTIME, which never goes back and keeps running during suspend. The
 * wall clock is not used. Linux slews CLOCK_BOOTTIME by at most 500 ppm for NTP, and by 10% when its tick is
 * changed. A stopped process, a slow network or a busy disk only makes the lease expire. A clock can break the
 * assumption, for example if the leader's virtual machine is paused or migrated with its clock stopped, or if the
 * time source is faulty. The old leader may then serve reads that miss writes which a new leader has acknowledged,
 * until its clock reaches the end of the lease or it learns of the higher term. Writes are never at risk, because
 * each needs a majority. All nodes must run a version with lease support before leases are turned on. An older
 * version drops messages that carry a time, so neither leases nor terms last, and it keeps the permission to
 * disrupt. */
#pragma once

#include <stdint.h>

/* Returns how long a read lease lasts on the leader's clock, counted from when the leader sent its messages. Returns
 * 0 if leases are off. One millisecond is subtracted from `election_ms`, because a follower's clock counts whole
 * milliseconds, and the first may have begun before the message arrived. */
static inline uint64_t lease_length_ms(uint64_t election_ms, unsigned drift_percent)
{
    return drift_percent == 0 || election_ms == 0 ? 0 : (election_ms - 1) * 100 / (100 + drift_percent);
}
