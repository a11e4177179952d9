/** The tab for ACLs: each single one, or a matrix of what each principal may do with each resource. */
import type { ComponentChildren } from "preact"
import { useMemo } from "preact/hooks"
import type { OperationName } from "../../../../../core/security/acl.js"
import type { Acl } from "../../../shared/security.js"
import { refreshMs, useCall } from "../../kit/api.js"
import { Command, useOttla } from "../../kit/command.js"
import { Checkbox } from "../../kit/fields.js"
import { Badge, Empty } from "../../kit/layout.js"
import { hrefWith, useChoice, useParam } from "../../kit/router.js"
import { type Column, Table } from "../../kit/table.js"
import { AclTable } from "./acl-table.js"
import { kindOf, kindText, operationsOfKind, operationText, patternText } from "./acl-text.js"
import { AddAcls } from "./add-acls.js"
import { Listed } from "./listed.js"

export function Acls() {
  const result = useCall("security.acls", {}, refreshMs)
  const [view, setView] = useChoice("view", ["list", "matrix"])
  const [principal] = useParam("principal")
  const rows = useMemo(
    () => result.data?.rows?.filter((acl) => principal === "" || acl.principal === principal) ?? [],
    [result.data, principal],
  )
  const empty =
    principal !== "" ? (
      <Empty title={`No ACL names ${principal}`} />
    ) : (
      <Empty title="There are no ACLs">
        <p>Usually only super users have rights then. To let a user produce:</p>
        <Command line={useOttla()(["acl", "allow"], ["alice"], ["--producer", "--topic", "orders"])} />
      </Empty>
    )
  return (
    <Listed result={result} what="ACLs" needs="describe">
      {(listing) => (
        <>
          <div class="row">
            <AddAcls isAllowed={listing.mayChange} />
            <Checkbox
              label="Show as a matrix"
              value={view === "matrix"}
              onChange={(isOn) => setView(isOn ? "matrix" : "list")}
            />
          </div>
          {principal !== "" && (
            <p>
              These ACLs name {principal}. Those of User:* apply too.{" "}
              <a href={hrefWith({ principal: undefined })}>Show all ACLs</a>
            </p>
          )}
          {view === "list" ? (
            <AclTable listing={{ ...listing, rows }} empty={empty} />
          ) : (
            <Matrix acls={rows} empty={empty} />
          )}
        </>
      )}
    </Listed>
  )
}

/** The ACLs of one principal, resource pattern and host. */
type Rights = readonly [Acl, ...Acl[]]

const keyOf = ([{ principal, resourceType, resourceName, patternType, host }]: Rights): string =>
  JSON.stringify([principal, resourceType, resourceName, patternType, host])

function permissionOf(rights: Rights, operation: OperationName): Acl["permission"] | "" {
  const isPossible = operationsOfKind(kindOf(rights[0])).includes(operation)
  const own = rights.filter((acl) => acl.operation === operation || (acl.operation === "all" && isPossible))
  return own.some(({ permission }) => permission === "deny") ? "deny" : own.length > 0 ? "allow" : ""
}

const usual: readonly OperationName[] = ["read", "write", "describe", "create", "delete", "alter"]

const columns: readonly Column<Rights>[] = [
  { title: "Principal", value: ([{ principal }]) => principal },
  {
    title: "Resource",
    value: ([acl]) => `${kindText(acl)} ${patternText(acl)}${acl.host === "*" ? "" : ` from ${acl.host}`}`,
  },
  ...usual.map(
    (operation): Column<Rights> => ({
      title: operationText(operation),
      value: (rights) => permissionOf(rights, operation),
      show(rights) {
        const permission = permissionOf(rights, operation)
        return permission && <Badge tone={permission === "allow" ? "good" : "bad"}>{permission}</Badge>
      },
      width: 6,
    }),
  ),
  {
    title: "Other",
    value: (rights) =>
      rights
        .filter(({ operation }) => !usual.includes(operation))
        .map(({ permission, operation }) => `${permission} ${operationText(operation)}`)
        .join(", "),
  },
]

function Matrix({ acls, empty }: { readonly acls: readonly Acl[]; readonly empty: ComponentChildren }) {
  const rows = useMemo(() => {
    const found = new Map<string, [Acl, ...Acl[]]>()
    for (const acl of acls) if (found.get(keyOf([acl]))?.push(acl) === undefined) found.set(keyOf([acl]), [acl])
    return [...found.keys()].sort().map((key) => found.get(key)!)
  }, [acls])
  return (
    <>
      <Table label="Rights" rows={rows} columns={columns} keyOf={keyOf} empty={empty} />
      <p class="muted">
        A denial in any row that applies has priority. Read, Write, Delete and Alter also allow Describe. Super users
        need no ACLs.
      </p>
    </>
  )
}
