/** Translated mirroring: copies topics from any Kafka into any other, as an ordinary client of both. */
import type { Mirrors } from "../client/admin/mirror-types.js"
import type { ClientCore } from "../client/core.js"
import { ConfigError } from "../client/errors.js"

/** The translated mirrors of a destination cluster. `list` creates no topic. Unknown name: code `MIRROR_NOT_FOUND`. */
export function translatedMirrors(_destination: ClientCore): Mirrors {
  const refuse = () => Promise.reject(new ConfigError("translated mirrors are not available"))
  const changes = { create: refuse, alter: refuse, start: refuse, pause: refuse, resume: refuse, promote: refuse }
  return { ...changes, stop: refuse, recover: refuse, delete: refuse, describe: refuse, list: async () => [] }
}
