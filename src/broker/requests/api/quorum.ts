/**
 * Passes the requests of the metadata quorum to `raft/`: Vote, BeginQuorumEpoch, EndQuorumEpoch, Fetch, FetchSnapshot,
 * DescribeQuorum, and changes of the voters.
 *
 * `raft/` defines their behaviour and errors. This file only adds the differences between the clocks of brokers to
 * DescribeQuorum, because only the active controller knows them, and refuses a removed node as a voter.
 * Source: KIP-595, KIP-630, KIP-853, KIP-996.
 */
import type { Api } from "../../../core/protocol/message.js"
import { addRaftVoter } from "../../../core/protocol/messages/add-raft-voter.js"
import { beginQuorumEpoch } from "../../../core/protocol/messages/begin-quorum-epoch.js"
import { describeQuorum } from "../../../core/protocol/messages/describe-quorum.js"
import { endQuorumEpoch } from "../../../core/protocol/messages/end-quorum-epoch.js"
import { fetch } from "../../../core/protocol/messages/fetch.js"
import { fetchSnapshot } from "../../../core/protocol/messages/fetch-snapshot.js"
import { removeRaftVoter } from "../../../core/protocol/messages/remove-raft-voter.js"
import { updateRaftVoter } from "../../../core/protocol/messages/update-raft-voter.js"
import { vote } from "../../../core/protocol/messages/vote.js"
import { type ApiHandler, controllerHandler, type ControllerServices } from "../services.js"
import { Errors } from "../../../core/protocol/errors.js"
import { removalProblem } from "../../metadata/removed-nodes.js"

const quorumApis: readonly Api[] = [
  fetch,
  vote,
  beginQuorumEpoch,
  endQuorumEpoch,
  fetchSnapshot,
  removeRaftVoter,
  updateRaftVoter,
]

export const quorumHandlers: readonly ApiHandler<Api, ControllerServices>[] = [
  ...quorumApis.map((api) =>
    // Later requests of the connection do not wait: a vote needs the disk, and a message of the leader must be read in
    // the meantime.
    controllerHandler(api, (services, request, { version }) => ({
      accepted: true,
      reply: services.quorum.handle(api, request, version),
    })),
  ),
  controllerHandler(addRaftVoter, (services, request, { version }) => {
    const errorMessage = removalProblem(services.image(), [request.voterDirectoryId])
    if (errorMessage !== undefined) return { throttleTimeMs: 0, errorCode: Errors.INVALID_REQUEST, errorMessage }
    return { accepted: true, reply: services.quorum.handle(addRaftVoter, request, version) }
  }),
  controllerHandler(describeQuorum, ({ quorum, controller }, request, { version }) => {
    const clocks = controller.isActive ? controller.brokerClocks() : null
    return {
      accepted: true,
      reply: quorum.handle(describeQuorum, request, version).then((answer) => ({ ...answer, clocks })),
    }
  }),
]
