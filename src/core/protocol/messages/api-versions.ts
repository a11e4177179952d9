/**
 * ApiVersions: returns the APIs and versions that the broker supports. It is the first request of a connection.
 *
 * For an unknown version, the response has version 0 with UNSUPPORTED_VERSION and the ranges (KIP-511). New in
 * v3: features (KIP-584); v4: features with a minimum of 0, which older clients refuse (KAFKA-17011); v5: the cluster
 * and the node that the client expects (KIP-1242).
 */
import { array, bool, int16, int32, int64, string } from "../field.js"
import { api } from "../message.js"

export const apiVersions = api({
  name: "ApiVersions",
  key: 18,
  versions: "0-5",
  flexible: "3+",
  listeners: ["broker", "controller"],
  request: {
    clientSoftwareName: string({ versions: "3+", ignorable: true }),
    clientSoftwareVersion: string({ versions: "3+", ignorable: true }),
    // both or neither
    clusterId: string({ versions: "5+", nullableVersions: "5+", default: null, ignorable: true }),
    nodeId: int32({ versions: "5+", default: -1, ignorable: true }),
  },
  response: {
    errorCode: int16(),
    apiKeys: array({
      apiKey: int16({ mapKey: true }),
      minVersion: int16(),
      maxVersion: int16(),
    }),
    throttleTimeMs: int32({ versions: "1+", default: 0, ignorable: true }),
    supportedFeatures: array(
      {
        name: string({ mapKey: true }),
        minVersion: int16(),
        maxVersion: int16(),
      },
      { taggedVersions: "3+", tag: 0, ignorable: true },
    ),
    // -1: unknown, and the following list is not valid
    finalizedFeaturesEpoch: int64({ taggedVersions: "3+", tag: 1, default: -1, ignorable: true }),
    finalizedFeatures: array(
      {
        name: string({ mapKey: true }),
        maxVersionLevel: int16(),
        minVersionLevel: int16(),
      },
      { taggedVersions: "3+", tag: 2, ignorable: true },
    ),
    zkMigrationReady: bool({ taggedVersions: "3+", tag: 3, default: false, ignorable: true }),
  },
})
