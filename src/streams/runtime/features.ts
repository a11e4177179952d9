/** Chooses the guarantee and the group protocol from the options and from what the brokers support. */
import type { Cluster } from "../../client/cluster/cluster.js"
import { ConfigError } from "../../client/errors.js"
import { apiVersions } from "../../core/protocol/messages/api-versions.js"
import { streamsGroupHeartbeat } from "../../core/protocol/messages/streams-group-heartbeat.js"
import { txnOffsetCommit } from "../../core/protocol/messages/txn-offset-commit.js"
import type { Settings } from "./options.js"

export interface Features {
  readonly isTransactional: boolean
  readonly protocol: "streams" | "classic"
}

/** From this version on, offsets of a transaction are checked against the member's generation (KIP-447). */
const fencingVersion = 3

/** Errors: ConfigError if the options need something that the brokers lack; ConnectionError; AuthenticationError. */
export async function chooseFeatures(cluster: Cluster, { guarantee, groupProtocol }: Settings): Promise<Features> {
  const who = { clientSoftwareName: "ottla", clientSoftwareVersion: "1" }
  const { apiKeys, finalizedFeatures } = await cluster.askAny(apiVersions, who)
  const versionOf = (key: number) => apiKeys.find(({ apiKey }) => apiKey === key)?.maxVersion ?? -1
  const hasTransactions = versionOf(txnOffsetCommit.key) >= fencingVersion
  const hasStreamsGroups =
    versionOf(streamsGroupHeartbeat.key) >= 0 &&
    finalizedFeatures.some(({ name, maxVersionLevel }) => name === "streams.version" && maxVersionLevel >= 1)
  if (guarantee === "exactly_once" && !hasTransactions)
    throw new ConfigError('processingGuarantee: the brokers do not support transactions. Use "at_least_once"')
  if (guarantee === undefined && !hasTransactions)
    cluster.env.log.log("warn", "the brokers do not support transactions, so records are processed at least once")
  if (groupProtocol === "streams" && !hasStreamsGroups)
    throw new ConfigError(
      'groupProtocol: the brokers do not support "streams", or their feature streams.version is 0. Use "classic"',
    )
  return {
    isTransactional: hasTransactions && guarantee !== "at_least_once",
    protocol: hasStreamsGroups && groupProtocol !== "classic" ? "streams" : "classic",
  }
}
