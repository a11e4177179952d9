/**
 * Refuses settings that a node would ignore, if its data would then have less protection or be in another cluster than
 * they ask for. Warns of those that Apache Kafka ignores too. `security.ts` checks logins and ACLs.
 */
import { closestName } from "../base/closest-name.js"
import type { ConfigValues } from "./config-layers.js"

interface Input {
  /** All names with their texts, including unknown names. */
  readonly given: ConfigValues
  /** The known settings among them, without defaults. */
  readonly values: ConfigValues
  readonly roles: readonly string[]
  readonly errors: string[]
  readonly warnings: string[]
}

const quorumSettings: readonly string[] = ["controller.quorum.voters", "controller.quorum.bootstrap.servers"]
const policySettings: readonly string[] = ["create.topic.policy.class.name", "alter.config.policy.class.name"]

/** The variables of Bitnami's image begin with KAFKA_CFG_, which becomes this prefix. */
const bitnamiPrefix = "cfg."
const describesNode = /roles|zookeeper\.connect$|quorum|listener|sasl|ssl|authorizer|super\.users|log\.dirs?$/

/** Adds a sentence to `errors` or `warnings` for each problem. */
export function checkIgnoredSettings({ given, values, roles, errors, warnings }: Input): void {
  const separate = separateCluster(given)
  if (separate !== undefined) errors.push(separate)
  if (roles.includes("controller"))
    for (const name of policySettings)
      if (values.get(name))
        errors.push(
          `${name}: the Java class ${values.get(name)} cannot run in Ottla; remove the setting, and limit with ACLs who may create topics and change settings`,
        )
  const [one, several] = [values.get("log.dir"), values.get("log.dirs")]
  if (one !== undefined && several !== undefined && one !== several)
    warnings.push(`log.dir=${one} has no effect, because log.dirs=${several} has priority`)
  if (!roles.includes("controller") && values.get("delete.topic.enable") === "false")
    warnings.push("delete.topic.enable=false protects topics only if the controllers have this setting too")
}

/**
 * Returns an error if the settings describe a cluster in a form that Ottla does not read. A node without the addresses
 * of controllers forms its own cluster, so each such node would be ready and have other records.
 */
function separateCluster(given: ConfigValues): string | undefined {
  if (quorumSettings.some((name) => given.has(name))) return undefined
  if (given.get("zookeeper.connect")?.trim())
    return "zookeeper.connect: Ottla does not use ZooKeeper, so each broker would form its own cluster. Remove this setting, and write process.roles=broker,controller (KAFKA_PROCESS_ROLES in a container). Several brokers also need a CONTROLLER listener in listeners, and controller.quorum.voters=ID@HOST:PORT,... with its addresses"
  if (!given.has("process.roles")) {
    for (const name of given.keys())
      if (name.startsWith(bitnamiPrefix) && describesNode.test(name) && !given.has(withoutBitnami(name)))
        return `${name}: Ottla does not read the variables of Bitnami's image, so it would start a single node without a login. Write KAFKA_ in place of KAFKA_CFG_ in all names, set KAFKA_LOG_DIRS to the path of the volume, and give logins with Kafka's sasl.* settings`
  }
  const ownId = (given.get("node.id") ?? given.get("broker.id") ?? "1").trim()
  for (const [name, value] of given) {
    const namesOthers = value.includes(",") || (value.includes("@") && !value.trim().startsWith(`${ownId}@`))
    if (!namesOthers || !name.startsWith(bitnamiPrefix)) continue
    const meant = closestName(withoutBitnami(name), quorumSettings)
    if (meant !== undefined)
      return `${name}: the setting is unknown, so each controller would form its own cluster; write ${meant}`
  }
  return undefined
}

const withoutBitnami = (name: string): string =>
  name.startsWith(bitnamiPrefix) ? name.slice(bitnamiPrefix.length) : name
