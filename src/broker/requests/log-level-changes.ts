/**
 * Changes the log level of the node that receives an IncrementalAlterConfigs request.
 *
 * A node has one logger, `root`. Its level is not stored, and the change needs no active controller. Source: KIP-412;
 * Kafka's RuntimeLoggerManager for the errors.
 */
import { rootLogger } from "../../core/config/describe.js"
import { type LoggerLevel, loggerLevels } from "../../core/env/log-levels.js"
import { Errors } from "../../core/protocol/errors.js"
import type { RequestOf, ResponseOf } from "../../core/protocol/message.js"
import { incrementalAlterConfigs } from "../../core/protocol/messages/incremental-alter-configs.js"
import type { Failure } from "../controller/rules/outcome.js"
import { resourceTypes } from "../metadata/image.js"
import { accessOf, type Sender } from "./access/access.js"
import { refusals } from "./access/refusals.js"
import { auditChanges } from "./audited-changes.js"
import type { NodeServices } from "./services.js"

export type AlterRequest = RequestOf<typeof incrementalAlterConfigs>
type Resource = AlterRequest["resources"][number]
type Answer = ResponseOf<typeof incrementalAlterConfigs>["responses"][number]
export type LoggerAnswers = ReadonlyMap<Resource, Answer>

const operations = ["SET", "DELETE", "APPEND", "SUBTRACT"] as const

/** Returns the results of the request's loggers. `isAllowed` is called only if it has any. */
export function changeLogLevel(
  { env, nodeId }: Pick<NodeServices, "env" | "nodeId">,
  { resources, validateOnly }: AlterRequest,
  isAllowed: () => boolean,
): LoggerAnswers {
  const loggers = resources.filter(({ resourceType }) => resourceType === resourceTypes.brokerLogger)
  const isRepeated = loggers.filter(({ resourceName }) => resourceName === String(nodeId)).length > 1
  const answerTo = (resource: Resource): Answer => {
    const { resourceType, resourceName, configs } = resource
    const failure = isAllowed() ? problemWith(resource, nodeId, isRepeated) : refusals.cluster
    if (failure === undefined && !validateOnly && configs.length > 0) {
      const level = configs[0]!.value as LoggerLevel
      // The line comes first, because the new level may drop it.
      env.log.log("warn", "the log level is changed", { to: level })
      env.log.level = level
    }
    return { resourceType, resourceName, errorCode: Errors.NONE, errorMessage: null, ...failure }
  }
  return new Map(loggers.map((resource) => [resource, answerTo(resource)]))
}

/** For a broker, on which no handler checks and audits the request, because it is forwarded. */
export async function changeBrokerLogLevel(
  node: NodeServices,
  request: AlterRequest,
  from: Omit<Sender, "api">,
): Promise<LoggerAnswers> {
  const sender = { ...from, api: incrementalAlterConfigs }
  const access = accessOf(node, sender)
  const answers = changeLogLevel(node, request, () => access.mayCluster("alterConfigs"))
  await auditChanges(node, sender, { ...request, resources: [...answers.keys()] }, { responses: [...answers.values()] })
  return answers
}

const invalidRequest = (errorMessage: string): Failure => ({ errorCode: Errors.INVALID_REQUEST, errorMessage })
const invalidConfig = (errorMessage: string): Failure => ({ errorCode: Errors.INVALID_CONFIG, errorMessage })

function problemWith({ resourceName, configs }: Resource, nodeId: number, isRepeated: boolean): Failure | undefined {
  if (!/^-?\d+$/.test(resourceName)) return invalidRequest(`Node id must be an integer, but it is: ${resourceName}`)
  if (resourceName !== String(nodeId))
    return invalidRequest(`Unexpected node id. Expected ${nodeId}, but received ${resourceName}`)
  if (isRepeated) return invalidRequest("Each resource must appear at most once.")
  if (new Set(configs.map(({ name }) => name)).size < configs.length)
    return invalidRequest("Error due to duplicate config keys")
  return configs.map(changeProblem).find((problem) => problem !== undefined)
}

function changeProblem({ name, configOperation, value }: Resource["configs"][number]): Failure | undefined {
  const operation = operations[configOperation]
  if (operation !== "DELETE" && value === null) return invalidRequest(`Null value not supported for : ${name}`)
  if (operation !== "SET" && operation !== "DELETE")
    return invalidRequest(`${operation ?? "An unknown"} operation is not allowed for the BROKER_LOGGER resource`)
  if (name !== rootLogger) return invalidConfig(`Logger ${name} does not exist!`)
  if (operation === "DELETE") return invalidRequest(`Removing the log level of the ${name} logger is not allowed`)
  if (loggerLevels.includes(value as LoggerLevel)) return undefined
  return invalidConfig(
    `Cannot set the log level of ${name} to ${value} as it is not a supported log level. Valid log levels are ${loggerLevels.toSorted().join(", ")}`,
  )
}
