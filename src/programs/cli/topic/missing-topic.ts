/** Creates a missing topic for `ottla produce` and `ottla consume --group`, by the same rule as the HTTP API. */
import { isNotFound } from "../../../client/cluster/routing.js"
import { parseBootstrap } from "../../../client/options/options.js"
import { connectionSecurity } from "../../../client/options/security-options.js"
import { NotFoundError } from "../../command/errors.js"
import { commandTimeoutMs, type Session } from "../../command/session.js"

/** Errors: NotFoundError if the cluster does not create topics; those of the client. */
export async function createIfMissing({ admin, env, clientOptions, say }: Session, topic: string): Promise<void> {
  const [described] = await admin.describeTopics([topic])
  if (!isNotFound(described!.error)) return
  // Loaded only now, because they would delay every command.
  const [{ RouteLookup }, { MissingTopics }, { Problem }] = await Promise.all([
    import("../../../services/gateway/route-lookup.js"),
    import("../../../services/gateway/missing-topics.js"),
    import("../../../core/http/problem.js"),
  ])
  const security = connectionSecurity(env, clientOptions)
  const lookup = new RouteLookup(env, parseBootstrap(clientOptions.bootstrap), commandTimeoutMs, security)
  try {
    const { length } = (await new MissingTopics(lookup, admin).findOrCreate(topic)).partitions
    say(`topic ${topic} was created: ${length} partition${length === 1 ? "" : "s"}`)
  } catch (error) {
    if (!(error instanceof Problem)) throw error
    throw new NotFoundError(
      `there is no topic ${topic}, and the cluster does not create it; create it with ottla topic create ${topic}`,
    )
  } finally {
    lookup.close()
  }
}
