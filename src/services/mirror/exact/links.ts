/**
 * Runs the links that belong to this broker. A link copies everything of a mirror except its records.
 *
 * Each broker computes the owner of a link from the metadata. The code of links is loaded when one is first needed.
 */
import { crc32c } from "../../../core/base/crc32c.js"
import type { BrokerId } from "../../../core/base/ids.js"
import type { MirrorTasks } from "../../../broker/requests/services.js"
import type { MetadataImage } from "../../../broker/metadata/image.js"
import { Errors } from "../../../core/protocol/errors.js"
import type { RequestOf, ResponseInputOf } from "../../../core/protocol/message.js"
import type { syncMirror } from "../../../core/protocol/messages/sync-mirror.js"
import type { LinkOptions, MirrorLink } from "./link.js"

let Link: typeof MirrorLink | undefined

/** A simulation calls this before its run, because an import completes outside its scheduler. */
export async function loadMirrorLinks(): Promise<void> {
  Link = (await import("./link.js")).MirrorLink
}

/** A link stays where it is when other brokers are fenced. */
export function linkOwner({ brokers }: MetadataImage, mirror: string): BrokerId | undefined {
  const weight = (brokerId: BrokerId) => Math.imul(crc32c(Buffer.from(`${mirror}/${brokerId}`)), 0x9e3779b1) >>> 0
  const live = [...brokers].filter(([, { fenced }]) => !fenced).map(([brokerId]) => brokerId)
  return live.sort((a, b) => weight(b) - weight(a) || a - b)[0]
}

export class MirrorLinks {
  readonly #links = new Map<string, MirrorLink>()
  #isLoading = false
  #isStopped = false

  constructor(private readonly options: LinkOptions) {}

  onMetadata(): void {
    const { metadata, nodeId } = this.options
    const { definitions } = metadata.image.mirrors
    if (this.#isStopped || (definitions.size === 0 && this.#links.size === 0)) return
    const own = [...definitions.keys()].filter((name) => linkOwner(metadata.image, name) === nodeId)
    for (const [name, link] of this.#links) {
      if (own.includes(name)) continue
      this.#links.delete(name)
      link.close()
    }
    if (Link === undefined) {
      if (own.length === 0 || this.#isLoading) return
      this.#isLoading = true
      void loadMirrorLinks().then(() => this.onMetadata())
      return
    }
    for (const name of own) {
      if (!this.#links.has(name)) this.#links.set(name, new Link(name, this.options))
      this.#links.get(name)!.onMetadata()
    }
  }

  tasks(mirror: string): MirrorTasks | undefined {
    return this.#links.get(mirror)?.report()
  }

  async sync(request: RequestOf<typeof syncMirror>): Promise<ResponseInputOf<typeof syncMirror>> {
    return (
      (await this.#links.get(request.mirror)?.sync(request)) ?? {
        errorCode: Errors.NOT_COORDINATOR,
        ends: [],
        activeGroups: [],
      }
    )
  }

  stop(): void {
    this.#isStopped = true
    for (const link of this.#links.values()) link.close()
    this.#links.clear()
  }
}
