/**
 * Finds the declaration or the name of an API by its key. It also has the names of Kafka's APIs that Ottla does not
 * declare.
 */
import type { Api } from "./message.js"
import { apis, ottlaApis } from "./messages/index.js"

const declared = new Map<number, Api>([...apis, ...ottlaApis].map((api) => [api.key, api]))

const undeclared: Readonly<Record<number, string>> = {
  4: "LeaderAndIsr",
  5: "StopReplica",
  6: "UpdateMetadata",
  7: "ControlledShutdown",
  27: "WriteTxnMarkers",
  29: "DescribeAcls",
  30: "CreateAcls",
  31: "DeleteAcls",
  38: "CreateDelegationToken",
  39: "RenewDelegationToken",
  40: "ExpireDelegationToken",
  41: "DescribeDelegationToken",
  48: "DescribeClientQuotas",
  49: "AlterClientQuotas",
  50: "DescribeUserScramCredentials",
  51: "AlterUserScramCredentials",
  65: "DescribeTransactions",
  66: "ListTransactions",
  71: "GetTelemetrySubscriptions",
  72: "PushTelemetry",
  93: "StreamsGroupTopologyDescriptionUpdate",
  94: "UnregisterController",
}

/** All declared APIs. */
export const declaredApi = (key: number): Api | undefined => declared.get(key)

/** Undefined for a key that Kafka 4.4 does not have. */
export const apiName = (key: number): string | undefined => declared.get(key)?.name ?? undeclared[key]

export const apiNames: readonly string[] = [
  ...new Set([...[...declared.values()].map(({ name }) => name), ...Object.values(undeclared)]),
]
