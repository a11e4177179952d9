/** Opens the access of a node outside its main thread. */
import type { ServerConfig } from "../../../core/config/server-config.js"
import type { Env } from "../../../core/env/env.js"
import { addressesOf } from "../broker-addresses.js"
import { nodeAccess, type OpenAccess } from "../http-access.js"
import { withStartFiles } from "./start-files.js"
import type { HttpTask } from "./thread.js"

/** If the present key files are invalid, it uses those of the node's start. Errors: SecuritySettingError. */
export function taskAccess(env: Env, config: ServerConfig, task: () => HttpTask): Promise<OpenAccess | undefined> {
  const { endpoints, insecure, files } = task()
  const open = (env: Env): Promise<OpenAccess | undefined> =>
    nodeAccess(
      env,
      config,
      (name) => addressesOf(endpoints, name),
      insecure,
      (name) => task().changed.get(name),
    )
  return open(env).catch(() => withStartFiles(env, files, open))
}
