/**
 * The list of stories: what operators do with a cluster, and the expected results.
 *
 * A story begins with a healthy cluster, unless it contains the first start. After it, the cluster must become healthy
 * again.
 */
import type { Admin } from "../../../src/client/admin/admin.js"
import type { ServerConfig } from "../../../src/core/config/server-config.js"
import type { Env } from "../../../src/core/env/env.js"
import type { Operator } from "./operator.js"
import type { NodeSpec } from "./options.js"
import { clockStories } from "./stories/clocks.js"
import { diskStories } from "./stories/disks.js"
import { firstStartStories } from "./stories/first-starts.js"
import { fullDiskStories } from "./stories/full-disks.js"
import { machineStories } from "./stories/machines.js"
import { refusedStartStories } from "./stories/refused-starts.js"
import { restoringStories } from "./stories/restoring.js"
import { settingsStories } from "./stories/settings.js"
import { weakMomentStories } from "./stories/weak-moments.js"

export interface Story {
  readonly name: string
  readonly fits: (nodes: readonly NodeSpec[]) => boolean
  /** The first start of the nodes, if it is part of the story. */
  readonly begin?: (t: Operator) => Promise<void>
  readonly run?: (t: Operator) => Promise<void>
}

/** Functions of the command line that stories use. */
export interface Tools {
  /** `ottla cluster recover`. Resolves with true when nothing remains to be done. */
  readonly recover: (admin: Admin, env: Env) => Promise<boolean>
  /** The warnings of `ottla cluster health`. */
  readonly warnings: (admin: Admin) => Promise<readonly string[]>
  /**
   * `--brokers`: returns, for each broker of a machine with this number of cores, the settings that differ from those
   * of the machine. Rejects with StartError.
   */
  readonly brokersOfMachine: (
    env: Env,
    config: ServerConfig,
    asked: number | "auto",
    cores: number,
  ) => Promise<readonly Readonly<Record<string, string>>[]>
}

export const stories: readonly Story[] = [
  ...firstStartStories,
  ...diskStories,
  ...settingsStories,
  ...clockStories,
  ...restoringStories,
  ...refusedStartStories,
  ...machineStories,
  ...fullDiskStories,
  ...weakMomentStories,
]
