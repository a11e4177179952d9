/**
 * Computes the settings of a node from the variables and files of a container, by the rules of the image apache/kafka.
 *
 * Source: Kafka's KafkaDockerWrapper and docker/resources/common-scripts.
 */
import { ownValue } from "../../../core/base/own-value.js"
import { parseProperties } from "../../../core/config/properties.js"
import type { LogLevel } from "../../../core/env/env.js"
import { lowestLines } from "../../../core/env/log-levels.js"
import { dataDirectory, type Folders, imageVolume } from "./data-directory.js"
import { jaasSettings } from "./jaas-file.js"

export interface Container extends Folders {
  readonly variables: Readonly<Record<string, string | undefined>>
  /** The text of the mounted server.properties, or an empty one. */
  readonly mounted: string
  /** The settings of `--set`. */
  readonly overrides: Readonly<Record<string, string>>
  /** Errors: UsageError that names `variable`. */
  read(path: string, variable: string): string
}

export interface ImageSettings {
  readonly settings: Readonly<Record<string, string>>
  readonly logLevel: LogLevel | undefined
  readonly warnings: readonly string[]
}

type Pair = readonly [name: string, value: string]

const secretsFolder = "/etc/kafka/secrets"
const javaVariables = /^KAFKA_(VERSION|(\w+_)?OPTS|JMX_\w+|(TOOLS_)?LOG4J_\w+)$/

/** Each names a file in the folder of secrets. A location becomes its path, and a password its content. */
const secretVariables: Readonly<Record<string, string>> = {
  KAFKA_SSL_KEYSTORE_FILENAME: "ssl.keystore.location",
  KAFKA_SSL_KEYSTORE_CREDENTIALS: "ssl.keystore.password",
  KAFKA_SSL_KEY_CREDENTIALS: "ssl.key.password",
  KAFKA_SSL_TRUSTSTORE_FILENAME: "ssl.truststore.location",
  KAFKA_SSL_TRUSTSTORE_CREDENTIALS: "ssl.truststore.password",
}

const logLevels: Readonly<Record<string, LogLevel>> = { ...lowestLines, ALL: "debug", OFF: "error" }

/** Kafka's own defaults, where those of `ottla server start` differ. */
const kafkaDefaults: Readonly<Record<string, string>> = {
  listeners: "PLAINTEXT://:9092",
  "ottla.insecure.listeners.enable": "true",
}

/** What Kafka's image does without any settings. */
const singleNode: Readonly<Record<string, string>> = {
  "advertised.listeners": "PLAINTEXT://localhost:9092",
}

const separators: Readonly<Record<string, string>> = { _: ".", __: "_", ___: "-" }

const settingOf = (variable: string): string =>
  variable
    .slice("KAFKA_".length)
    .toLowerCase()
    .replace(/_{1,3}/g, (run) => separators[run]!)

const pairsOf = (text: string): Pair[] => parseProperties(text).map(({ name, value }) => [name, value])

function fromVariables({ variables }: Container): Pair[] {
  const { KAFKA_LISTENERS: listeners, KAFKA_ADVERTISED_LISTENERS: advertised, CLUSTER_ID: clusterId } = variables
  const completed = {
    ...variables,
    ...(clusterId && { KAFKA_OTTLA_CLUSTER_ID: clusterId }),
    KAFKA_ADVERTISED_LISTENERS: advertised || undefined,
    KAFKA_LISTENERS: listeners || advertised?.replace(/:\/\/[^,]*:/g, "://0.0.0.0:") || undefined,
  }
  return Object.entries(completed).flatMap(([name, value]) => {
    const isSetting = name.startsWith("KAFKA_") && !javaVariables.test(name) && !Object.hasOwn(secretVariables, name)
    // Kafka appends the value to a properties file as it is, so a backslash begins an escape.
    return isSetting && value !== undefined ? pairsOf(`${settingOf(name)}=${value}`) : []
  })
}

/** Kafka's image uses these variables only with some listeners. With others, they only add missing settings. */
function fromSecrets({ variables, exists, read }: Container, given: ReadonlyMap<string, string>): Pair[] {
  const hasTls = (variables.KAFKA_ADVERTISED_LISTENERS ?? "").includes("SSL://")
  const checksClients = /required|requested/.test(variables.KAFKA_SSL_CLIENT_AUTH ?? "")
  return Object.entries(secretVariables).flatMap(([variable, setting]): Pair[] => {
    if (!variables[variable]) return []
    const path = `${secretsFolder}/${variables[variable]}`
    const isUsedByKafka = hasTls && (checksClients || !setting.startsWith("ssl.truststore."))
    const isLocation = setting.endsWith(".location")
    // The location of a missing trust store is kept, so that the system's CAs do not take its place.
    if (!isUsedByKafka && (given.has(setting) || !(isLocation || exists(path)))) return []
    return pairsOf(`${setting}=${isLocation ? path : read(path, variable)}`).slice(0, 1)
  })
}

function fromJaasFile({ variables, read }: Container, given: ReadonlyMap<string, string>): Pair[] {
  const flags = (variables.KAFKA_OPTS ?? "").matchAll(/-D([^\s=]+)=(\S*)/g)
  const properties = new Map([...flags].map(([, name, value]) => [name!, value!]))
  const path = properties.get("java.security.auth.login.config")?.replace(/^=?(file:)?/, "")
  if (path === undefined) return []
  const listeners = ["listeners", "controller.listener.names"].flatMap((name) => given.get(name)?.split(",") ?? [])
  const names = listeners.map((listener) => listener.split(":")[0]!.trim().toLowerCase())
  return jaasSettings(read(path, "KAFKA_OPTS"), names, properties)
}

/** Errors: UsageError. */
export function imageSettings(container: Container): ImageSettings {
  const direct = new Map([...pairsOf(container.mounted), ...fromVariables(container)])
  const given = new Map([...direct, ...fromSecrets(container, direct), ...Object.entries(container.overrides)])
  const isBare = !given.has("process.roles") && !given.has("listeners")
  const hasDirectory = given.has("log.dirs") || given.has("log.dir")
  const chosen = hasDirectory ? undefined : dataDirectory(container, isBare, given.get("metadata.log.dir"))
  const settings: Record<string, string> = {
    ...kafkaDefaults,
    ...(isBare && singleNode),
    ...(chosen !== undefined && { "log.dir": chosen }),
    // Kafka has no ACLs without an authorizer. Ottla's default would refuse every client that has logged in.
    ...(!given.has("super.users") && { "authorizer.class.name": "" }),
    ...Object.fromEntries([...fromJaasFile(container, given), ...given]),
  }
  const outside = `the data is in ${chosen}, not in the volume ${imageVolume}. Unless that folder is a mount, the data is lost with the container`
  return {
    settings,
    logLevel: ownValue(logLevels, container.variables.KAFKA_LOG4J_ROOT_LOGLEVEL?.toUpperCase() ?? ""),
    warnings: hasDirectory || chosen === imageVolume ? [] : [outside],
  }
}
