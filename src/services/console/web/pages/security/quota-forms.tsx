/** The forms that set and delete a quota. */
import { sizeBytes } from "../../../../../core/base/units.js"
import { entityText, partsOf, type QuotaName, quotaKinds } from "../../../../../core/protocol/quotas.js"
import type { Quota, QuotaEntity } from "../../../shared/security.js"
import type { Words } from "../../../shared/shell.js"
import { ActionForm, PreviewForm } from "../../kit/action.js"
import { call } from "../../kit/api.js"
import { useOttla } from "../../kit/command.js"
import { Select, TextField } from "../../kit/fields.js"
import { bytesText, rateText } from "../../kit/format.js"
import { useKept } from "../../kit/kept.js"
import { option } from "../groups/kafka-tool.js"

const hints: Readonly<Record<QuotaName, string>> = {
  producer_byte_rate: "Bytes per second that are written to each broker, such as 10MB.",
  consumer_byte_rate: "Bytes per second that are read from each broker, such as 10MB.",
  request_percentage: "Percent of the time of each broker.",
  controller_mutation_rate: "Created and deleted partitions per second.",
  connection_creation_rate: "New connections per second to each broker.",
}

const isBytes = (quota: QuotaName): boolean => quota.endsWith("byte_rate")

export const limitText = (quota: QuotaName, limit: number): string =>
  isBytes(quota) ? `${bytesText(limit)}/s` : `${rateText(limit)}${quota === "request_percentage" ? " %" : "/s"}`

const entityFlags = (entity: QuotaEntity): Words =>
  partsOf(entity).map(({ entityType, entityName }) =>
    entityName === null ? `--default-${entityType}` : option(entityType, entityName),
  )

const partLabels = { user: "User", clientId: "Client id", ip: "IP address" } as const
const scopes = {
  "A user": ["user"],
  "A client id": ["clientId"],
  "A user with a client id": ["user", "clientId"],
  "An IP address": ["ip"],
} as const
type Scope = keyof typeof scopes

/** `present`: only the limit of this quota is changed. */
export function SetQuota({ present }: { readonly present?: Quota }) {
  const [scope, setScope] = useKept<Scope>("scope", "A user")
  const [names, setNames] = useKept("names", { user: "", clientId: "", ip: "" })
  const [chosen, setChosen] = useKept<QuotaName>("chosen", "producer_byte_rate")
  const [text, setText] = useKept("text", String(present?.limit ?? ""))
  const typed = { ...names, user: names.user.replace(/^User:/, "") }
  const entity: QuotaEntity =
    present?.entity ?? Object.fromEntries(scopes[scope].map((part) => [part, typed[part].trim() || null]))
  const possible = (Object.keys(quotaKinds) as QuotaName[]).filter(
    (each) => (quotaKinds[each].of === "ip") === "ip" in entity,
  )
  const quota = present?.quota ?? (possible.includes(chosen) ? chosen : possible[0]!)
  const limit =
    (isBytes(quota) ? sizeBytes(text.replace(/\/s$/, "")) : Number(/^\s*([\d.]+)\s*%?$/.exec(text)?.[1])) || undefined
  return (
    <ActionForm
      submit="Set the quota"
      command={useOttla()(["quota", "set"], [`${quota}=${limit ?? "LIMIT"}`], entityFlags(entity))}
      obstacle={limit === undefined ? `Enter a limit above 0, such as ${isBytes(quota) ? "1.5MB" : "1.5"}.` : undefined}
      run={async () => {
        await call("security.setQuota", { entity, quota, limit: limit! })
        return `The ${quota} of ${entityText(entity)} is ${limitText(quota, limit!)}.`
      }}
    >
      {present === undefined && (
        <>
          <Select<Scope> label="Set for" value={scope} onChange={setScope} options={Object.keys(scopes) as Scope[]} />
          {scopes[scope].map((part) => (
            <TextField
              isName
              key={part}
              label={partLabels[part]}
              hint="Empty: the default for each one without its own quota."
              value={names[part]}
              onChange={(name) => setNames({ ...names, [part]: name })}
            />
          ))}
          <Select<QuotaName> label="Quota" value={quota} onChange={setChosen} options={possible} />
        </>
      )}
      <TextField label="Limit" hint={hints[quota]} value={text} onChange={setText} isRequired />
      {limit !== undefined && (
        <p>
          The {quota} of <strong>{entityText(entity)}</strong> will be <strong>{limitText(quota, limit)}</strong>.
        </p>
      )}
    </ActionForm>
  )
}

export function DeleteQuota({ present: { entity, quota } }: { readonly present: Quota }) {
  return (
    <PreviewForm
      action="security.deleteQuota"
      input={{ entity, quota }}
      submit="Delete the quota"
      command={useOttla()(["quota", "delete"], [quota], entityFlags(entity))}
      show={({ state: { limit } }) =>
        limit !== null && (
          <p>
            This deletes the {quota} of {entityText(entity)}, which is {limitText(quota, limit)}. A more general quota
            then applies, if there is one.
          </p>
        )
      }
      done={() => `The ${quota} of ${entityText(entity)} was deleted.`}
    />
  )
}
