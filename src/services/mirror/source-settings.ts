/** Reads the settings that the copies of topics must have. `client/admin/mirror-rules.ts` decides which ones. */
import type { Admin } from "../../client/admin/admin.js"
import { copiedSettings, oldTimestampLimit } from "../../client/admin/mirror-rules.js"
import type { Result } from "../../client/cluster/routing.js"

const topicsPerRequestMax = 200

export type SourceSettings = Result<{ readonly name: string }, { readonly values: Record<string, string> }>

/** In the order of `topics`. `keys`: the settings that the mirror owns. */
export async function sourceSettings(
  source: Admin,
  topics: readonly string[],
  keys: string[],
): Promise<SourceSettings[]> {
  const all: SourceSettings[] = []
  const asked = [...keys, oldTimestampLimit]
  for (let at = 0; at < topics.length; at += topicsPerRequestMax) {
    const names = topics.slice(at, at + topicsPerRequestMax)
    for (const found of await source.describeConfigs(names.map((name) => ({ type: "topic", name, keys: asked }))))
      all.push(found.error === undefined ? { name: found.name, values: copiedSettings(found.configs, keys) } : found)
  }
  return all
}
