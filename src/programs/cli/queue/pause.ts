/** `ottla queue pause` and `ottla queue resume`: stop and continue the delivery of jobs to all workers. */
import { ensureGroupSettings, readGroupSettings } from "../../../client/queue/group-settings.js"
import { refuseOtherBrokers } from "../../../client/queue/rules.js"
import { ruleSettings } from "../../../core/config/queue-rules.js"
import { CommandError } from "../../command/errors.js"
import type { Io } from "../../command/io.js"
import { runSession } from "../../command/session.js"
import type { DescribeFlags } from "./inspect.js"

export type PauseFlags = Omit<DescribeFlags, "output">

export const setPaused = (io: Io, flags: PauseFlags, group: string, isPaused: boolean): Promise<number> =>
  runSession(io, flags, async ({ client: { cluster }, admin, say }) => {
    const { signal } = new AbortController()
    await refuseOtherBrokers(cluster, "pausing a queue")
    if (Object.keys(await readGroupSettings(admin, group, ["ottla.queue.topics"], signal)).length === 0)
      throw new CommandError(`there is no queue ${group}. ottla queue list shows the queues`)
    await ensureGroupSettings(cluster, admin, group, { [ruleSettings.isPaused]: `${isPaused}` }, signal)
    say(isPaused ? `queue ${group} is paused; its running jobs continue` : `queue ${group} delivers jobs`)
    return undefined
  })
