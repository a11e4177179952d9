/**
 * Checks that the user can see the whole cluster.
 *
 * A broker omits hidden topics without an error. A command would then report that a broker has no partitions, or that
 * it can stop, although this is not true.
 */
import { ClientError } from "../../errors.js"
import { unusedName } from "../../../core/security/acl.js"
import type { Admin } from "../admin.js"

/** It is no ClientError, because those who wait for a healthy cluster try again after one. */
export class HiddenStateError extends Error {
  override name = "HiddenStateError"
}

const remedy = "ottla acl allow USER --operation describe,describe-configs --cluster --topic '*'"

/** Errors: HiddenStateError if `error` says that a permission is missing. */
export function expectPermitted(error: unknown, permission: string): void {
  if (error instanceof ClientError && error.code.endsWith("_AUTHORIZATION_FAILED"))
    throw new HiddenStateError(
      `the user lacks ${permission}, so the state of the cluster is unknown. To allow it: ${remedy}`,
    )
}

/** Errors: HiddenStateError, ClientError. */
export async function expectNoHiddenTopic(
  admin: Admin,
  visible: ReadonlySet<string>,
  timeoutMs: number,
): Promise<void> {
  const others = (await allTopicNames(admin, timeoutMs)).filter((name) => !visible.has(name))
  if (others.length === 0) return
  // A topic that was created or deleted in the meantime is not refused.
  for (const { error } of await admin.describeTopics(others)) expectPermitted(error, "Describe on all topics")
}

/** Permissions on the cluster also show the names of hidden topics. */
async function allTopicNames(admin: Admin, timeoutMs: number): Promise<string[]> {
  try {
    return (await admin.listConfigResources(["topic"])).map(({ name }) => name)
  } catch (error) {
    expectPermitted(error, "DescribeConfigs on the cluster")
    if (!(error instanceof ClientError) || error.code !== "UNSUPPORTED_VERSION") throw error
  }
  // Before Apache Kafka 4.1, only the log directories of running brokers show the names.
  const directories = (await admin.describeLogDirs(undefined, { timeout: timeoutMs })).flatMap((each) =>
    each.error === undefined ? each.directories : [],
  )
  return [unusedName, ...new Set(directories.flatMap(({ replicas }) => replicas.map(({ topic }) => topic)))]
}
