/** Creates a broker's side of exact mirrors: the copying of records, and the links that copy everything else. */
import { hasOwnRetention } from "../../../client/admin/mirror-rules.js"
import { Mirroring, type MirroringOptions } from "../../../broker/replication/mirror/mirroring.js"
import { ByteBudget } from "../../../core/base/byte-budget.js"
import type { ConnectionSecurity } from "../../../core/security/connection-security.js"
import { MirrorLinks } from "../../../services/mirror/exact/links.js"
import { replaceFile } from "../../../broker/storage/files/checkpoint-files.js"
import { ConfirmedSettings } from "./confirmed-settings.js"
import type { BrokerPart, PartContext } from "./part.js"

export interface MirroringPart extends BrokerPart<"mirrorProgress" | "mirrorTasks" | "syncMirror"> {
  /** It must see each change of a replica's role when it happens. */
  readonly copying: Pick<Mirroring, "look" | "apply">
  /** See `MetadataKnowledge.unconfirmed`. */
  unconfirmedSettings(topic: string, partition: number): readonly string[]
}

/** `security`: of connections to the brokers of this cluster. */
export function mirroringPart(
  { node, logs, replicas, metadata, endpointOf, services, onBroken }: PartContext,
  { connect, report }: Pick<MirroringOptions, "connect" | "report">,
  security: ConnectionSecurity | undefined,
): MirroringPart {
  const { env, nodeId, clusterId } = node
  const tiering = () => services().tiered?.tiering
  const rate = (): number => node.configs.brokerNumber("mirror.replication.throttled.rate")
  const budget = new ByteBudget(() => env.clock.monotonicMs(), rate)
  const copying = new Mirroring({
    env,
    budget,
    clusterId,
    logs,
    replicas,
    connect,
    hasOwnRetention,
    tiering,
    report,
    onBroken,
  })
  const address = () => endpointOf(nodeId)!
  const saveFile = async (name: string, content: Uint8Array): Promise<string> => {
    const { path } = logs.directories.find(({ failureReason }) => failureReason === undefined) ?? logs.metadataDirectory
    await replaceFile(env.disk, path, name, content)
    return `${path}/${name}`
  }
  const links = new MirrorLinks({
    env,
    nodeId,
    metadata,
    address,
    security,
    saveFile,
    isCutOff: () => services().isCutOff(),
  })
  const confirmed = new ConfirmedSettings(env)
  return {
    copying,
    unconfirmedSettings: (topic, partition) => confirmed.unconfirmed(metadata.image, topic, partition),
    services: {
      mirrorProgress: (topic, partition) => copying.progress(topic, partition),
      mirrorTasks: (mirror) => links.tasks(mirror),
      syncMirror: (request) => links.sync(request),
    },
    onMetadata: () => links.onMetadata(),
    conditions: () => copying.conditions(),
    collect: (samples) => copying.collect(samples),
    stop() {
      links.stop()
      copying.stop()
    },
  }
}
