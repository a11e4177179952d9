/**
 * DescribeConditions: returns the resources of a node that are near their end or have ended. An API of Ottla.
 *
 * Behaviour: clients often cannot reach the listener of a controller, so a broker passes the request on to a voter. The
 *            error is BROKER_NOT_AVAILABLE if that node is no voter or does not respond.
 */
import { PeerError } from "../../../core/net/peer.js"
import { Errors } from "../../../core/protocol/errors.js"
import type { ResponseInputOf } from "../../../core/protocol/message.js"
import { dataCheckAges, describeConditions } from "../../../core/protocol/messages/describe-conditions.js"
import { controllerHandler, handler, type NodeServices, type Services } from "../services.js"

type Answer = ResponseInputOf<typeof describeConditions>

const voterTimeoutMs = 1000
/** A text can contain the id of a client, which may be as long as a whole field. */
const textLengthMax = 2000
const unavailable: Answer = { errorCode: Errors.BROKER_NOT_AVAILABLE, voters: [], conditions: [] }

const ownConditions = (services: NodeServices): Answer => ({
  errorCode: Errors.NONE,
  metadataOffset: services.image().offset,
  voters: [],
  conditions: services.conditions().map(({ kind, level, text, remedy, brokerId = -1 }) => ({
    kind,
    brokerId,
    isReached: level === "reached",
    text: text.slice(0, textLengthMax),
    remedy,
  })),
})

const dataCheckAgeOf = (check: ReturnType<Services["dataCheck"]>): number =>
  check === undefined ? dataCheckAges.notChecked : Math.floor(check.ageMs ?? dataCheckAges.notComplete)

export const controllerConditionsHandler = controllerHandler(describeConditions, (services, { nodeId }) =>
  nodeId === services.nodeId ? ownConditions(services) : unavailable,
)

export const brokerConditionsHandler = handler(describeConditions, async (services, { nodeId }) => {
  const voters = services.facts.voterAddresses()
  if (nodeId === services.nodeId)
    return {
      ...ownConditions(services),
      voters: voters.map(({ id }) => ({ nodeId: id })),
      balancer: services.balancerStatus()?.slice(0, textLengthMax) ?? "",
      dataCheckAgeMs: dataCheckAgeOf(services.dataCheck()),
    }
  const voter = voters.find(({ id }) => id === nodeId)
  if (voter === undefined) return unavailable
  const peer = services.facts.connectController(voter)
  try {
    const { response, release } = await peer.request(describeConditions, { nodeId }, { timeoutMs: voterTimeoutMs })
    release()
    return response
  } catch (error) {
    if (!(error instanceof PeerError)) throw error
    return unavailable
  } finally {
    peer.close()
  }
})
