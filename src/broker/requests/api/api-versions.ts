/**
 * ApiVersions: returns the supported APIs and features.
 *
 * Behaviour: `index.ts` decides which APIs are listed. The response also has the supported and the finalized features.
 *            `request-dispatch` answers unknown versions. Versions: 0-5; in v3 a feature that supports level 0 is
 *            omitted, because old clients refuse a minimum of 0 (KAFKA-17011). v3+ has the client's software name and
 *            version (KIP-511). v5+ can name the cluster and the broker that the client expects. If this is another
 *            one, the client must start again with its bootstrap servers (KIP-1242).
 */
import type { Api, ResponseInputOf } from "../../../core/protocol/message.js"
import { apiVersions } from "../../../core/protocol/messages/api-versions.js"
import { Errors } from "../../../core/protocol/errors.js"
import { finalizedFeatures } from "../../controller/rules/features.js"
import { supportedFeatures } from "../features.js"
import { type ApiHandler, nodeHandler, type NodeServices } from "../services.js"

const softwareName = /^[a-zA-Z0-9](?:[a-zA-Z0-9\-.]*[a-zA-Z0-9])?$/

/**
 * `advertised` is a function because the list of handlers contains this one. It is called once. As in Kafka, only the
 * listeners of brokers check whom the client expects.
 */
export function apiVersionsHandler(
  advertised: () => readonly Api[],
  listener: "broker" | "controller" = "controller",
): ApiHandler<Api, NodeServices> {
  let apiKeys: ResponseInputOf<typeof apiVersions>["apiKeys"] | undefined
  return nodeHandler(apiVersions, (services, request, { version, connection }) => {
    if (version >= 3) {
      const { clientSoftwareName, clientSoftwareVersion } = request
      if (!softwareName.test(clientSoftwareName) || !softwareName.test(clientSoftwareVersion)) {
        return { errorCode: Errors.INVALID_REQUEST, apiKeys: [] }
      }
      connection.state.software = `${clientSoftwareName} ${clientSoftwareVersion}`
    }
    const { clusterId, nodeId } = request
    if ((clusterId === null) !== (nodeId === -1)) return { errorCode: Errors.INVALID_REQUEST, apiKeys: [] }
    if (listener === "broker" && clusterId !== null && (clusterId !== services.clusterId || nodeId !== services.nodeId))
      return { errorCode: Errors.REBOOTSTRAP_REQUIRED, apiKeys: [] }
    const image = services.image()
    apiKeys ??= advertised().map((api) => ({
      apiKey: api.key,
      minVersion: api.advertisedVersions.min,
      maxVersion: api.advertisedVersions.max,
    }))
    return {
      errorCode: Errors.NONE,
      apiKeys,
      supportedFeatures: supportedFeatures
        .filter(({ minSupportedVersion }) => version >= 4 || minSupportedVersion > 0)
        .map(({ name, minSupportedVersion, maxSupportedVersion }) => ({
          name,
          minVersion: minSupportedVersion,
          maxVersion: maxSupportedVersion,
        })),
      finalizedFeaturesEpoch: image.offset,
      finalizedFeatures: [...finalizedFeatures(image, services.kraftVersion())].map(([name, level]) => ({
        name,
        maxVersionLevel: level,
        minVersionLevel: level,
      })),
    }
  })
}
