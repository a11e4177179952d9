/**
 * DescribeCluster: returns the brokers or controllers of the cluster.
 *
 * Behaviour: a broker returns the brokers, and itself as the controller, like Metadata. A controller returns the voters
 *            and the active controller. Versions: v1+ has the endpoint type, which must match the node (KIP-919), v2+
 *            can include fenced brokers.
 */
import type { MetadataImage } from "../../metadata/image.js"
import { Errors } from "../../../core/protocol/errors.js"
import type { RequestOf } from "../../../core/protocol/message.js"
import { describeCluster } from "../../../core/protocol/messages/describe-cluster.js"
import { type Access, accessOf } from "../access/access.js"
import { controllerHandler, endpointFor, handler } from "../services.js"

const endpointTypes = { broker: 1, controller: 2 } as const

type EndpointType = keyof typeof endpointTypes

const authorized = (access: Access, request: RequestOf<typeof describeCluster>) =>
  request.includeClusterAuthorizedOperations
    ? { clusterAuthorizedOperations: access.clusterAuthorizedOperations() }
    : {}

export const describeBrokersHandler = handler(describeCluster, (services, request, context) => {
  const { version, listenerName } = context
  const base = { clusterId: services.clusterId, controllerId: services.nodeId, brokers: [] }
  const mismatch = wrongType("broker", version, request.endpointType)
  if (mismatch !== undefined) return { ...base, controllerId: -1, ...mismatch }
  return {
    ...base,
    errorCode: Errors.NONE,
    brokers: brokersOf(services.image(), listenerName, version >= 2 && request.includeFencedBrokers),
    principal: request.asksForLoad ? context.identity.principal : "",
    forwardsHttp: request.asksForLoad && services.answerHttp !== undefined,
    isTemporary: request.asksForLoad && services.isTemporary === true,
    isOttla: request.asksForLoad,
    ...authorized(accessOf(services, context), request),
  }
})

export const describeControllersHandler = controllerHandler(describeCluster, (services, request, context) => {
  const base = { clusterId: services.clusterId, controllerId: -1, brokers: [] }
  const mismatch = wrongType("controller", context.version, request.endpointType)
  if (mismatch !== undefined) return { ...base, ...mismatch }
  const { leaderId, voters } = services.quorum.describe()
  return {
    ...base,
    errorCode: Errors.NONE,
    endpointType: endpointTypes.controller,
    controllerId: leaderId,
    brokers: voters.map(({ id, host, port }) => ({ brokerId: id, host, port, rack: null, isFenced: false })),
    ...authorized(accessOf(services, context), request),
  }
})

function wrongType(own: EndpointType, version: number, asked: number) {
  if (asked === endpointTypes[own]) return undefined
  const isKnown = asked === endpointTypes.broker || asked === endpointTypes.controller
  const other = own === "broker" ? "CONTROLLER" : "BROKER"
  return {
    errorCode:
      version < 1
        ? Errors.INVALID_REQUEST
        : isKnown
          ? Errors.MISMATCHED_ENDPOINT_TYPE
          : Errors.UNSUPPORTED_ENDPOINT_TYPE,
    errorMessage: isKnown
      ? `The request was sent to an endpoint of type ${own.toUpperCase()}, but we wanted an endpoint of type ${other}`
      : `Unsupported endpoint type ${asked}`,
  }
}

function brokersOf(image: MetadataImage, listenerName: string, alsoFenced: boolean) {
  return [...image.brokers.values()]
    .filter(({ fenced }) => !fenced || alsoFenced)
    .flatMap(({ brokerId, rack, fenced }) => {
      const endpoint = endpointFor(image, brokerId, listenerName)
      return endpoint === undefined
        ? []
        : [{ brokerId, host: endpoint.host, port: endpoint.port, rack, isFenced: fenced }]
    })
}
