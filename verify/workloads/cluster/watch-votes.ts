/**
 * Reads the votes for quorum leaders from the network (R1, R6), and passes them to the checker with the vote that the
 * voter's disk has then.
 */
import { beginQuorumEpoch } from "../../../src/core/protocol/messages/begin-quorum-epoch.js"
import { vote } from "../../../src/core/protocol/messages/vote.js"
import { parseQuorumState, quorumStateFile } from "../../../src/broker/raft/quorum-state.js"
import type { QuorumElections } from "../../checkers/cluster/quorum-elections.js"
import type { DiskLogs } from "../../disk-logs.js"
import type { WireFrame } from "../../../src/core/sim/wire-tap.js"
import type { ClusterMember } from "./cluster-member.js"
import { decodeRequest, decodeResponse } from "./watch-requests.js"

export class VotesWatch {
  constructor(
    readonly elections: QuorumElections,
    readonly disks: ReadonlyMap<string, DiskLogs>,
    readonly members: ReadonlyMap<string, ClusterMember>,
  ) {}

  /** Called for a message of a node. */
  vote(frame: WireFrame): void {
    const asked = decodeRequest(vote, frame.request ?? frame).topics[0]?.partitions[0]
    if (asked === undefined) return
    const { replicaId, replicaEpoch, preVote } = asked
    if (frame.request === undefined) {
      // A candidate votes for itself.
      if (!preVote) this.elections.votes(replicaId, replicaEpoch, replicaId, this.#medium(frame.from))
      return
    }
    const answer = decodeResponse(vote, frame).topics[0]?.partitions[0]
    if (answer === undefined) return
    this.elections.leads(answer.leaderEpoch, answer.leaderId)
    const voterId = this.members.get(frame.from)!.spec.id
    if (answer.voteGranted && !preVote) this.elections.votes(voterId, replicaEpoch, replicaId, this.#medium(frame.from))
  }

  begin(frame: WireFrame): void {
    for (const { partitions } of decodeRequest(beginQuorumEpoch, frame).topics)
      for (const { leaderEpoch, leaderId } of partitions) this.elections.leads(leaderEpoch, leaderId)
  }

  #medium(name: string) {
    const bytes = this.disks.get(name)!.durableMetadataFile(quorumStateFile)
    return bytes === undefined ? undefined : parseQuorumState(bytes.toString("utf8"))?.election
  }
}
