/** Defines the errors for resources that a sender may not use, and refuses single items of a request. */
import type { Failure, Outcome } from "../../controller/rules/outcome.js"
import { resourceTypes } from "../../metadata/image.js"
import { Errors } from "../../../core/protocol/errors.js"
import type { Access } from "./access.js"

/** With the messages of Kafka, which its tools print. */
export const refusals = {
  topic: { errorCode: Errors.TOPIC_AUTHORIZATION_FAILED, errorMessage: "Topic authorization failed." },
  group: { errorCode: Errors.GROUP_AUTHORIZATION_FAILED, errorMessage: "Group authorization failed." },
  cluster: { errorCode: Errors.CLUSTER_AUTHORIZATION_FAILED, errorMessage: "Cluster authorization failed." },
  transactionalId: {
    errorCode: Errors.TRANSACTIONAL_ID_AUTHORIZATION_FAILED,
    errorMessage: "Transactional Id authorization failed.",
  },
} as const satisfies Record<string, Failure>

/** Settings of topics and groups need the permission for that resource, all others for the cluster. */
export function configRefusal(
  access: Access,
  operation: "describeConfigs" | "alterConfigs",
  { resourceType, resourceName }: { readonly resourceType: number; readonly resourceName: string },
): Failure | undefined {
  const type = (["topic", "group"] as const).find((each) => resourceTypes[each] === resourceType)
  if (type === undefined) return access.mayCluster(operation) ? undefined : refusals.cluster
  return access.may(operation, type, resourceName) ? undefined : refusals[type]
}

/** Passes the items without a refusal to `carryOut`. Returns the results of all items, in their order. */
export async function unlessRefused<Item, T>(
  items: readonly Item[],
  refusalOf: (item: Item) => Failure | undefined,
  carryOut: (allowed: Item[]) => Promise<readonly Outcome<T>[]>,
): Promise<Outcome<T>[]> {
  const failures = items.map(refusalOf)
  const allowed = items.filter((_, index) => failures[index] === undefined)
  const results = allowed.length === 0 ? [] : await carryOut(allowed)
  let next = 0
  return failures.map((failure) => (failure === undefined ? results[next++]! : { failure }))
}
