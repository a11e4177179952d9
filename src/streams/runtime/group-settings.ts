/** Sets the options of an application that a streams group keeps as settings on the broker. */
import type { Admin } from "../../client/admin/admin.js"
import { thrownText } from "../../client/thrown-text.js"
import type { Env } from "../../core/env/env.js"
import type { Settings } from "./options.js"

const delayName = "streams.initial.rebalance.delay.ms"
const names = {
  standbyReplicas: "streams.num.standby.replicas",
  sessionTimeout: "streams.session.timeout.ms",
} as const

/** Does not reject: the application also runs with the settings of the broker. */
export async function configureStreamsGroup(env: Env, admin: Admin, settings: Settings): Promise<void> {
  const group = { type: "group", name: settings.applicationId } as const
  const keys = [delayName, ...Object.values(names)]
  const configs = await admin.describeConfigs([{ ...group, keys }]).then(
    ([result]) => (result !== undefined && result.error === undefined ? result.configs : []),
    () => [],
  )
  /** Returns the error, if there is one. */
  const set = async (name: string, value: string): Promise<unknown> => {
    if (configs.some((each) => each.name === name && each.value === value)) return undefined
    return admin.incrementalAlterConfigs([{ ...group, changes: [{ name, value }] }]).then(
      ([result]) => result?.error,
      (error: unknown) => error,
    )
  }
  // Tasks that stay keep running during a rebalance, so the first member need not wait for others.
  if (configs.some(({ name, source }) => name === delayName && source !== "group")) await set(delayName, "0")
  const given = { standbyReplicas: settings.standbyReplicas, sessionTimeout: settings.sessionTimeoutMs }
  for (const option of ["standbyReplicas", "sessionTimeout"] as const) {
    const error = given[option] === undefined ? undefined : await set(names[option], String(given[option]))
    if (error === undefined) continue
    const advice = `Set ${names[option]} of the group on the broker, or use groupProtocol: "classic"`
    env.log.log("warn", `the option ${option} has no effect. ${advice}`, { error: thrownText(error) })
  }
}
