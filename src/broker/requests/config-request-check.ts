/**
 * Changes the log level of this broker, and refuses changes of another broker's settings and values that this
 * broker cannot use, before the rest of the request is forwarded to the controller.
 *
 * The settings of a broker are changed through that broker, as in Apache Kafka. Only the broker that receives the
 * request can check this. Unlike in Kafka, any broker accepts that another one is demoted, or is cordoned as a whole or
 * not at all, because the other one may be lost. `complete` adds these results to the response of the controller.
 * Source: Kafka's ConfigAdminManager.preprocess.
 */
import type { BrokerId } from "../../core/base/ids.js"
import { Reader } from "../../core/base/reader.js"
import { cordonSetting, namesNoPath } from "../../core/config/cordoned-directories.js"
import { demotedSetting } from "../../core/config/demoted-brokers.js"
import { resourceTypes } from "../metadata/image.js"
import { Errors } from "../../core/protocol/errors.js"
import type { Api, RequestOf, ResponseOf } from "../../core/protocol/message.js"
import { alterConfigs } from "../../core/protocol/messages/alter-configs.js"
import { incrementalAlterConfigs } from "../../core/protocol/messages/incremental-alter-configs.js"
import { encodeRequest, encodeResponse, responseBody } from "../../core/protocol/request-header.js"
import type { AlterRequest, LoggerAnswers } from "./log-level-changes.js"
import type { ForwardedRequest } from "./request-dispatch.js"

type AlterApi = typeof alterConfigs | typeof incrementalAlterConfigs
type Resource = RequestOf<AlterApi>["resources"][number]
type Answer = ResponseOf<AlterApi>["responses"][number]

export interface CheckedRequest {
  /** The rest of the request for the controller, header and body. Undefined: nothing is left. */
  readonly request: Buffer | undefined
  /** Returns the complete response, header and body. */
  complete(answer: Buffer | undefined): Buffer
}

/** Undefined: the whole request is for the controller. Errors: MalformedError. */
export async function checkConfigRequest(
  { header, bytes, bodyOffset }: ForwardedRequest,
  nodeId: BrokerId,
  problemWith: (changes: ReadonlyMap<string, string | null>) => Promise<string | undefined>,
  changeLogLevel: (request: AlterRequest) => Promise<LoggerAnswers>,
): Promise<CheckedRequest | undefined> {
  const { apiKey, apiVersion, correlationId, clientId } = header
  const api = [alterConfigs, incrementalAlterConfigs].find(({ key }) => key === apiKey) as AlterApi | undefined
  if (api === undefined) return undefined
  const asked = api.request.read(new Reader(bytes, bodyOffset), apiVersion) as RequestOf<AlterApi>
  const answered = new Map<Resource, Answer>([
    ...asked.resources.flatMap((resource) => refusal(resource, nodeId) ?? []),
    ...(api === incrementalAlterConfigs ? await changeLogLevel(asked as AlterRequest) : []),
  ])
  const own = asked.resources.find(
    ({ resourceType, resourceName }) => resourceType === resourceTypes.broker && resourceName === String(nodeId),
  )
  const errorMessage = own && (await problemWith(changesOf(own)))
  if (own && errorMessage) answered.set(own, { ...own, errorCode: Errors.INVALID_REQUEST, errorMessage })
  if (answered.size === 0) return undefined
  const left = asked.resources.filter((resource) => !answered.has(resource))
  return {
    request:
      left.length === 0
        ? undefined
        : withoutSize(encodeRequest(api as Api, apiVersion, correlationId, clientId, { ...asked, resources: left })),
    complete: (answer) => {
      const others = answer === undefined ? [] : answersIn(answer, api, apiVersion)
      let next = 0
      const responses = asked.resources.map((resource) => answered.get(resource) ?? others[next++]!)
      return withoutSize(encodeResponse(api as Api, apiVersion, correlationId, { throttleTimeMs: 0, responses }))
    },
  }
}

const setOperation = 0
const deleteOperation = 1

const changesOf = ({ configs }: Resource): Map<string, string | null> =>
  new Map(
    configs.map((each) => [
      each.name,
      "configOperation" in each && each.configOperation === deleteOperation ? null : each.value,
    ]),
  )

function needsNoCheck(change: Resource["configs"][number]): boolean {
  if (!("configOperation" in change)) return false
  const { name, configOperation, value } = change
  if (name !== cordonSetting) return name === demotedSetting
  return configOperation === deleteOperation || (configOperation === setOperation && namesNoPath(value ?? ""))
}

function refusal(resource: Resource, nodeId: BrokerId): [[Resource, Answer]] | undefined {
  const { resourceType, resourceName } = resource
  if (resourceType !== resourceTypes.broker || !/^\d+$/.test(resourceName) || Number(resourceName) === nodeId)
    return undefined
  if (resource.configs.length === 1 && needsNoCheck(resource.configs[0]!)) return undefined
  const errorMessage = `Unexpected broker id, expected ${nodeId}, but received ${resourceName}`
  return [[resource, { errorCode: Errors.INVALID_REQUEST, errorMessage, resourceType, resourceName }]]
}

function answersIn(answer: Buffer, api: AlterApi, version: number): readonly Answer[] {
  const reader = responseBody(answer, api as Api, version)
  return (api.response.read(reader, version) as ResponseOf<AlterApi>).responses
}

const withoutSize = (payloads: readonly unknown[]): Buffer => Buffer.concat(payloads as Buffer[]).subarray(4)
