/** Reads and changes the settings of many topics or groups, in a cluster that may refuse some values. */
import type { Admin } from "../../client/admin/admin.js"
import type { ConfigChange, ConfigEntry, ConfigResource } from "../../client/admin/configs.js"
import type { Result } from "../../client/cluster/routing.js"
import type { ClientError } from "../../client/errors.js"

const resourcesPerRequestMax = 200

export interface Alteration extends ConfigResource {
  readonly changes: readonly ConfigChange[]
}

export interface Refusal extends Alteration {
  readonly error: ClientError
}

export type Described = Result<ConfigResource, { readonly configs: readonly ConfigEntry[] }>

/** The cluster does not know the setting, or does not allow the value. */
export const isAboutValue = (error: ClientError | undefined): boolean =>
  error?.code === "INVALID_CONFIG" || error?.code === "POLICY_VIOLATION"

/** For the list of what is not copied. */
export const refusedName = ({ type, name, changes }: Alteration): string =>
  `${changes.map((change) => change.name).join(", ")} of ${type === "topic" ? "" : `the ${type} `}${name}`

/** Returns the results in the order of the items. */
export async function inRequests<Item, R>(
  items: readonly Item[],
  send: (part: Item[]) => Promise<readonly R[]>,
): Promise<R[]> {
  const results: R[] = []
  for (let at = 0; at < items.length; at += resourcesPerRequestMax)
    results.push(...(await send(items.slice(at, at + resourcesPerRequestMax))))
  return results
}

export const describeAll = (admin: Admin, type: "topic" | "group", names: readonly string[]): Promise<Described[]> =>
  inRequests(names, (part) => admin.describeConfigs(part.map((name) => ({ type, name }))))

/** Each resource gets all its changes or none. */
export async function alterAll(admin: Admin, alterations: readonly Alteration[]): Promise<Refusal[]> {
  const needed = alterations.filter(({ changes }) => changes.length > 0)
  const results = await inRequests(needed, (part) => admin.incrementalAlterConfigs(part))
  return results.flatMap(({ error }, index) => (error === undefined ? [] : [{ ...needed[index]!, error }]))
}

/** A value that is refused does not keep the other changes from a resource. */
export async function alterAccepted(admin: Admin, alterations: readonly Alteration[]): Promise<Refusal[]> {
  const first = await alterAll(admin, alterations)
  const isDivided = ({ error, changes }: Refusal): boolean => isAboutValue(error) && changes.length > 1
  const divided = first.filter(isDivided)
  let refusals = first.filter((each) => !isDivided(each))
  for (let at = 0; divided.some(({ changes }) => at < changes.length); at++) {
    const single = divided.map(({ type, name, changes }) => ({ type, name, changes: changes.slice(at, at + 1) }))
    refusals = refusals.concat(await alterAll(admin, single))
  }
  return refusals
}
