/** Shows a list of users, ACLs or quotas, or why the brokers do not return it and what to do. */
import type { ComponentChildren } from "preact"
import type { Listing } from "../../../shared/security.js"
import { useAccess } from "../../kit/access.js"
import type { Result } from "../../kit/api.js"
import { Command, useOttla } from "../../kit/command.js"
import { Empty, Loaded } from "../../kit/layout.js"

export interface ListedProps<Row> {
  readonly result: Result<Listing<Row>>
  /** Such as "users". */
  readonly what: string
  /** The operation on the cluster that the list needs. */
  readonly needs: "describe" | "describe-configs"
  children(listing: Listing<Row>): ComponentChildren
}

export function Listed<Row>({ result, what, needs, children }: ListedProps<Row>) {
  const { user } = useAccess()
  const ottla = useOttla()
  const show = (listing: Listing<Row>) => {
    switch (listing.refusal) {
      case "disabled":
        return (
          <Empty title="The cluster has no authorizer">
            <p>
              It checks no ACLs, so each client may do everything. To use ACLs, give the brokers a listener with logins,
              name an administrator in super.users, and add this setting:
            </p>
            <Command line="authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer" />
          </Empty>
        )
      case "forbidden":
        return (
          <Empty title={`You may not see the ${what}`}>
            <p>An administrator can allow it:</p>
            <Command line={ottla(["acl", "allow"], [user ?? "USER"], ["--operation", needs, "--cluster"])} />
          </Empty>
        )
      case "unsupported":
        return <Empty title={`The brokers of this cluster do not report ${what}`} />
      default:
        return children(listing)
    }
  }
  return <Loaded result={result}>{show}</Loaded>
}
