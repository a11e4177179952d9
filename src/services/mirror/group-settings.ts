/**
 * Copies the settings of groups, for both kinds of mirror.
 *
 * A group that reads the mirrored topics gets exactly the source's settings. Other groups may read them later, so they
 * get their settings too, as long as they do not exist in the destination. A group with members there is left alone.
 */
import type { Admin } from "../../client/admin/admin.js"
import { copiedGroupSettings, type NameFilter, settingChanges } from "../../client/admin/mirror-rules.js"
import { ClientError } from "../../client/errors.js"
import { type Alteration, alterAccepted, describeAll, refusedName } from "./setting-changes.js"

export interface GroupSettingsRun {
  readonly source: Admin
  readonly destination: Admin
  /** The ids of all groups of the source. */
  readonly listed: readonly string[]
  readonly isSelected: NameFilter
  /** Whether a group has offsets in the mirrored topics. */
  readonly isReader: NameFilter
  /** Reports a setting that is not copied. */
  skip(name: string, reason: string): void
}

/** Undefined: the cluster is too old for the request, or does not allow it to this user. */
const ifOffered = <T>(request: Promise<T>): Promise<T | undefined> =>
  request.catch((error: unknown) => {
    const codes = ["UNSUPPORTED_VERSION", "CLUSTER_AUTHORIZATION_FAILED"]
    if (error instanceof ClientError && codes.includes(error.code)) return undefined
    throw error
  })

/** This feature came with the settings of groups, in Apache Kafka 4.0. Older brokers log an error for those. */
export const hasGroupSettings = async (admin: Admin): Promise<boolean> =>
  (await ifOffered(admin.describeFeatures()))?.some(({ name }) => name === "group.version") === true

/** The groups with settings. Unlike the list of groups, this one does not need their coordinators. */
export const configuredGroups = async (admin: Admin): Promise<string[]> =>
  ((await ifOffered(admin.listConfigResources(["group"]))) ?? []).map(({ name }) => name)

export class GroupSettings {
  /** The groups that had settings at the source in the last complete run. Their removal is copied too. */
  #known: ReadonlySet<string> = new Set()

  /** Returns the errors that a later run may not have. A missing permission or a refused value is only reported. */
  async copy(run: GroupSettingsRun): Promise<ClientError[]> {
    const { source, destination, isReader } = run
    const errors: ClientError[] = []
    const failed = (name: string, error: ClientError): void => {
      if (error.retriable) errors.push(error)
      else run.skip(name, error.message)
    }
    const read = async (admin: Admin, groupIds: readonly string[]): Promise<Map<string, Record<string, string>>> => {
      const settings = new Map<string, Record<string, string>>()
      for (const found of await describeAll(admin, "group", groupIds))
        if (found.error === undefined) settings.set(found.name, copiedGroupSettings(found.configs))
        else if (found.error.retriable || isReader(found.name)) failed("all of some groups", found.error)
      return settings
    }
    if (!(await hasGroupSettings(source))) return errors
    const ids = new Set([...run.listed, ...(await configuredGroups(source)), ...this.#known])
    const wanted = await read(
      source,
      [...ids].filter((id) => id !== "" && run.isSelected(id)),
    )
    const known = new Set([...wanted.keys()].filter((id) => Object.keys(wanted.get(id)!).length > 0))
    const candidates = [...wanted.keys()].filter((id) => isReader(id) || known.has(id) || this.#known.has(id))
    if (candidates.length === 0) return errors
    if (!(await hasGroupSettings(destination))) {
      for (const id of known) run.skip(`all of the group ${id}`, "the destination has no settings of groups")
      return errors
    }
    const states = new Map((await destination.listGroups()).map(({ groupId, state }) => [groupId, state]))
    const free = candidates.filter((id) => !states.has(id) || (isReader(id) && /^(empty|dead)$/i.test(states.get(id)!)))
    const alterations = [...(await read(destination, free))].flatMap(([name, former]): Alteration[] => {
      const values = wanted.get(name)!
      const changes = settingChanges(values, new Map(Object.entries(former)), Object.keys({ ...former, ...values }))
      return changes.length === 0 ? [] : [{ type: "group", name, changes }]
    })
    for (const refusal of await alterAccepted(destination, alterations)) failed(refusedName(refusal), refusal.error)
    if (errors.length === 0) this.#known = known
    return errors
  }
}
