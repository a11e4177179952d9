/** The table of single ACLs, from which they can be deleted. */
import type { ComponentChildren } from "preact"
import { useMemo } from "preact/hooks"
import { principalOf } from "../../../../../core/security/acl-rules.js"
import type { Acl, Listing } from "../../../shared/security.js"
import { PreviewForm } from "../../kit/action.js"
import { useOttla } from "../../kit/command.js"
import { Badge, Note } from "../../kit/layout.js"
import { type Column, Table } from "../../kit/table.js"
import { option, useKafkaTool } from "../groups/kafka-tool.js"
import { aclText, kindOf, kinds, kindText, operationsOfKind, operationText, patternText } from "./acl-text.js"
import { RowAction, RowButton } from "./row-action.js"

const keyOf = (acl: Acl): string => JSON.stringify(Object.values(acl))

const columns: readonly Column<Acl>[] = [
  { title: "Principal", value: ({ principal }) => principal },
  {
    title: "Permission",
    value: ({ permission }) => permission,
    show: ({ permission }) => <Badge tone={permission === "allow" ? "good" : "bad"}>{permission}</Badge>,
    width: 7.5,
  },
  { title: "Operation", value: ({ operation }) => operationText(operation), width: 10 },
  { title: "Resource", value: kindText, width: 10 },
  { title: "Name", value: patternText },
  {
    title: "Pattern",
    value: (acl) => (acl.patternType === "prefixed" ? "prefix" : acl.resourceName === "*" ? "all names" : "one name"),
    width: 7,
  },
  { title: "Host", value: ({ host }) => host, width: 9 },
]
const withButton: typeof columns = [
  ...columns,
  {
    title: "Action",
    show: (acl) => <RowButton action="delete-acl" rowKey={keyOf(acl)} text="Delete" label={aclText(acl)} />,
    width: 6,
  },
]

export interface AclTableProps {
  readonly listing: Listing<Acl>
  readonly empty: ComponentChildren
  readonly tools?: ComponentChildren
}

export function AclTable({ listing: { rows: all, mayChange }, empty, tools }: AclTableProps) {
  const rows = useMemo(() => {
    const order = (acl: Acl) => [acl.principal, acl.resourceType, acl.resourceName, acl.operation].join("\n")
    return all.toSorted((a, b) => (order(a) < order(b) ? -1 : 1))
  }, [all])
  return (
    <>
      <Table
        label="ACLs"
        rows={rows}
        columns={mayChange ? withButton : columns}
        keyOf={keyOf}
        empty={empty}
        tools={tools}
      />
      <RowAction id="delete-acl" title="Delete ACL" isAllowed={mayChange} rows={rows} keyOf={keyOf}>
        {(acl) => <DeleteAcl acl={acl} />}
      </RowAction>
    </>
  )
}

const kafkaFlags = { transactionalId: "transactional-id", delegationToken: "delegation-token", user: "user-principal" }

/** `ottla acl` reads a final `*` as a prefix, completes principals, and refuses operations without effect. */
function useDeleteCommand(acl: Acl): string {
  const [ottla, tool] = [useOttla(), useKafkaTool("acls")]
  const { principal, permission, operation, resourceType: type, resourceName, patternType, host } = acl
  const resource = (flag: string, name: string) => (type === "cluster" ? "--cluster" : option(flag, name))
  const isPlain =
    principalOf(principal) === principal &&
    (patternType === "prefixed" || !/.\*$/s.test(resourceName)) &&
    operationsOfKind(kindOf(acl)).includes(operation)
  if (isPlain) {
    const selection = [
      resource(kinds[kindOf(acl)].flag, patternText(acl)),
      "--operation",
      operation,
      option("host", host),
    ]
    return ottla(["acl", "delete"], [principal], [selection, "--permission", permission, "--yes"])
  }
  return tool([
    ["--remove", "--force", option(`${permission}-principal`, principal), option(`${permission}-host`, host)],
    resource(kafkaFlags[type as keyof typeof kafkaFlags] ?? type, resourceName),
    ["--resource-pattern-type", patternType, "--operation", operationText(operation)],
  ])
}

function DeleteAcl({ acl }: { readonly acl: Acl }) {
  return (
    <PreviewForm
      action="security.deleteAcl"
      input={acl}
      submit="Delete the ACL"
      command={useDeleteCommand(acl)}
      confirm={acl.principal}
      done={() => "The ACL was deleted."}
    >
      <p>
        This deletes the rule: <strong>{aclText(acl)}</strong>
      </p>
      {(acl.patternType === "prefixed" || acl.resourceName === "*") && (
        <Note tone="warn">It applies to all resources with the name {patternText(acl)}.</Note>
      )}
    </PreviewForm>
  )
}
