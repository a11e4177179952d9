/** The form that adds the ACLs of a producer, of a consumer, or for chosen operations. */
import { clusterResource, type OperationName, subjectResource } from "../../../../../core/security/acl.js"
import { principalOf, roles } from "../../../../../core/security/acl-rules.js"
import type { Acl } from "../../../shared/security.js"
import { Action, ActionForm } from "../../kit/action.js"
import { call } from "../../kit/api.js"
import { useOttla } from "../../kit/command.js"
import { Checkbox, Select, TextField } from "../../kit/fields.js"
import { plural } from "../../kit/format.js"
import { useKept } from "../../kit/kept.js"
import { option } from "../groups/kafka-tool.js"
import { aclText, type Kind, kinds, operationsOfKind, operationText } from "./acl-text.js"

type Choice = keyof typeof roles | "allow" | "deny"

const choices: readonly (readonly [Choice, string])[] = [
  ["producer", "Allow to produce"],
  ["consumer", "Allow to consume"],
  ["allow", "Allow chosen operations"],
  ["deny", "Deny chosen operations"],
]
const kindOptions = Object.entries(kinds).map(([kind, { text }]) => [kind as Kind, text] as const)
const patternHint = "A name, a prefix such as orders*, or * for all."

/** As `ottla acl` reads its flags. */
function patternOf(kind: Kind, text: string): Pick<Acl, "resourceType" | "resourceName" | "patternType"> {
  if (kind === "cluster") return { resourceType: kind, resourceName: clusterResource, patternType: "literal" }
  const name = kind === "subject" ? subjectResource(text) : kind === "user" && text !== "*" ? principalOf(text) : text
  const isPrefix = name.length > 1 && name.endsWith("*")
  return {
    resourceType: kind === "subject" ? "topic" : kind,
    resourceName: isPrefix ? name.slice(0, -1) : name,
    patternType: isPrefix ? "prefixed" : "literal",
  }
}

export function AddAcls({
  isAllowed,
  topic = "",
}: {
  readonly isAllowed: boolean
  readonly topic?: string | undefined
}) {
  return (
    <Action id="add-acls" title="Add ACLs" button="primary" isAllowed={isAllowed}>
      <Form topic={topic} />
    </Action>
  )
}

function Form({ topic }: { readonly topic: string }) {
  const [user, setUser] = useKept("user", "")
  const [choice, setChoice] = useKept<Choice>("choice", "producer")
  const [kind, setKind] = useKept<Kind>("kind", "topic")
  const [names, setNames] = useKept<Partial<Record<Kind, string>>>("names", { topic })
  const [checked, setChecked] = useKept<readonly OperationName[]>("checked", [])
  const [hostText, setHost] = useKept("hostText", "")
  const role = choice === "producer" || choice === "consumer" ? choice : undefined
  const chosen = operationsOfKind(kind).filter((operation) => checked.includes(operation))
  const rules = (role === undefined ? [[kind, chosen]] : Object.entries(roles[role])) as [Kind, OperationName[]][]
  const nameOf = (each: Kind) => names[each]?.trim() ?? ""
  const given = rules.filter(([each]) => each === "cluster" || nameOf(each) !== "")
  const [principal, host] = [principalOf(user.trim()), hostText.trim() || "*"]
  const permission = choice === "deny" ? "deny" : "allow"
  const acls = (user.trim() === "" ? [] : given).flatMap(([each, operations]) =>
    operations.map((operation): Acl => ({ principal, permission, operation, ...patternOf(each, nameOf(each)), host })),
  )
  const flags = [
    role === undefined ? ["--operation", chosen.join(",") || "OPERATION"] : `--${role}`,
    given.map(([each]) => (each === "cluster" ? "--cluster" : option(kinds[each].flag, nameOf(each)))),
    host !== "*" && option("host", host),
  ]
  const hints: Partial<Record<Kind, string>> = role
    ? { group: "A consumer in a group needs it.", transactionalId: "Only a producer with transactions needs it." }
    : {}
  const check = (operation: OperationName) => (isOn: boolean) =>
    setChecked([...checked.filter((each) => each !== operation), ...(isOn ? [operation] : [])])
  return (
    <ActionForm
      submit="Add the ACLs"
      command={useOttla()(["acl", permission], [user.trim() || "USER"], flags)}
      obstacle={
        acls.length > 0
          ? undefined
          : user.trim() === ""
            ? "Enter a user."
            : given.length === 0
              ? "Enter the name of a resource."
              : "Choose an operation."
      }
      run={async () => {
        await call("security.createAcls", { acls })
        return `${plural(acls.length, "ACL")} ${acls.length === 1 ? "was" : "were"} added.`
      }}
    >
      <TextField
        isName
        label="User"
        hint="Such as alice or User:CN=app. * is everybody."
        value={user}
        onChange={setUser}
      />
      <div class="row fields">
        <Select<Choice> label="Rights" value={choice} onChange={setChoice} options={choices} />
        {role === undefined && <Select<Kind> label="Resource" value={kind} onChange={setKind} options={kindOptions} />}
      </div>
      {rules.map(
        ([each]) =>
          each !== "cluster" && (
            <TextField
              isName
              key={each}
              label={kinds[each].text}
              hint={hints[each] ?? patternHint}
              value={names[each] ?? ""}
              onChange={(name) => setNames({ ...names, [each]: name })}
            />
          ),
      )}
      {role === undefined && (
        <fieldset class="row card">
          <legend>Operations</legend>
          {operationsOfKind(kind).map((each) => (
            <Checkbox key={each} label={operationText(each)} value={checked.includes(each)} onChange={check(each)} />
          ))}
        </fieldset>
      )}
      <TextField label="Host" hint="The IP address of the client. Empty: all." value={hostText} onChange={setHost} />
      {acls.length > 0 && (
        <ul aria-label="New ACLs">
          {acls.map(aclText).map((text) => (
            <li key={text}>{text}</li>
          ))}
        </ul>
      )}
    </ActionForm>
  )
}
