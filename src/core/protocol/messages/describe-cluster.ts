/**
 * DescribeCluster: returns the brokers or controllers of the cluster (KIP-700).
 *
 * New in v1: the request selects brokers or controllers (KIP-919); v2: it can also ask for fenced brokers (KIP-1073).
 * Beyond Kafka: tag 10000 asks for the tagged fields of the response. They tell whether the broker has Ottla's own
 * APIs, which Apache Kafka would log as errors.
 */
import { array, bool, int16, int32, int8, string } from "../field.js"
import { api } from "../message.js"

export const describeCluster = api({
  name: "DescribeCluster",
  key: 60,
  versions: "0-2",
  flexible: "0+",
  listeners: ["broker", "controller"],
  request: {
    includeClusterAuthorizedOperations: bool(),
    // 1 brokers, 2 controllers
    endpointType: int8({ versions: "1+", default: 1 }),
    includeFencedBrokers: bool({ versions: "2+" }),
    asksForLoad: bool({ taggedVersions: "0+", tag: 10_000 }),
  },
  response: {
    throttleTimeMs: int32({ default: 0 }),
    errorCode: int16(),
    errorMessage: string({ nullableVersions: "0+", default: null }),
    endpointType: int8({ versions: "1+", default: 1 }),
    clusterId: string(),
    controllerId: int32({ default: -1 }),
    brokers: array({
      brokerId: int32({ mapKey: true }),
      host: string(),
      port: int32(),
      rack: string({ nullableVersions: "0+", default: null }),
      isFenced: bool({ versions: "2+" }),
    }),
    clusterAuthorizedOperations: int32({ default: -(2 ** 31) }),
    // tags up to 10005 are not free, because nodes of 0.7 send some of them
    // of the sender
    principal: string({ taggedVersions: "0+", tag: 10_006 }),
    forwardsHttp: bool({ taggedVersions: "0+", tag: 10_007 }),
    // the broker is `ottla dev` or that of a test
    isTemporary: bool({ taggedVersions: "0+", tag: 10_008 }),
    isOttla: bool({ taggedVersions: "0+", tag: 10_009 }),
  },
})
