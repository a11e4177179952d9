/** The form that creates a topic. An empty field means the default of the cluster. */
import { isValidTopicName } from "../../../../../core/base/ids.js"
import { typedValue } from "../../../shared/setting-values.js"
import { ActionForm } from "../../kit/action.js"
import { call, useCall } from "../../kit/api.js"
import { useOttla } from "../../kit/command.js"
import { Select, TextArea, TextField } from "../../kit/fields.js"
import { plural } from "../../kit/format.js"
import { useKept } from "../../kit/kept.js"
import { Note } from "../../kit/layout.js"
import { href, navigate } from "../../kit/router.js"
import { cleanupPolicies } from "../settings/change-setting.js"
import { meaningOf, readable, unitHint } from "../settings/readable.js"
import "./topics.css"

const nameRule = "A name has 1 to 249 of the characters a-z, A-Z, 0-9, '.', '_' and '-', and is not '.' or '..'."

/** `lines` are `name=value`. */
function parseSettings(lines: readonly string[]) {
  const settings = new Map<string, string>()
  const problems: string[] = []
  for (const line of lines.filter((each) => each.trim() !== "")) {
    const [, name, text] = /^\s*([^=\s]+)\s*=(.*)$/.exec(line) ?? []
    const value = name && typedValue(name, text!.trim())
    if (name === undefined) problems.push(`Write "${line}" as name=value.`)
    else if (value === undefined) problems.push(`The unit of ${name} is missing or not known. ${unitHint(name)}`)
    else if (settings.has(name)) problems.push(`${name} is given twice.`)
    else settings.set(name, value)
  }
  return { settings: [...settings], problems }
}

const countOf = (text: string): number | null => (text === "" ? null : Number(text))
const defaultText = (value: string | number | null | undefined): string => `Default: ${value ?? "as in the cluster"}`

export function CreateTopic({ initialName = "" }: { readonly initialName?: string }) {
  const ottla = useOttla()
  const defaults = useCall("topics.defaults", {}).data
  const [name, setName] = useKept("name", initialName)
  const [partitions, setPartitions] = useKept("partitions", "")
  const [replicas, setReplicas] = useKept("replicas", "")
  const [policy, setPolicy] = useKept("policy", "")
  const [retention, setRetention] = useKept("retention", "")
  const [others, setOthers] = useKept("others", "")
  const inherited = new Map(defaults?.settings)
  const retentionMs = inherited.get("retention.ms") ?? null
  const { settings, problems } = parseSettings([
    policy && `cleanup.policy=${policy}`,
    retention && `retention.ms=${retention}`,
    ...others.split("\n"),
  ])
  if (name !== "" && !isValidTopicName(name)) problems.unshift(nameRule)
  if (![partitions, replicas].every((text) => /^(?:[1-9]\d*)?$/.test(text)))
    problems.push("Partitions and replication factor are whole numbers from 1.")
  const meanings = settings.flatMap(([setting, value]) => {
    const meaning = meaningOf(setting, value)
    return meaning === undefined ? [] : `${setting === "retention.ms" ? "Retention" : setting}: ${meaning}.`
  })
  const flags = [
    partitions !== "" && ["--partitions", partitions],
    replicas !== "" && ["--replicas", replicas],
    settings.map((setting) => ["--config", setting.join("=")]),
  ]
  return (
    <ActionForm
      submit="Create"
      command={ottla(["topic", "create"], [name || "NAME"], flags)}
      obstacle={problems.length > 0 ? "Correct the fields first." : name === "" ? "Enter a name." : undefined}
      run={async () => {
        await call("topics.create", { name, partitions: countOf(partitions), replicas: countOf(replicas), settings })
        return { text: `The topic ${name} was created.`, leave: () => navigate(href(["topics", name])) }
      }}
    >
      <TextField isName label="Name" value={name} onChange={setName} isRequired />
      <div class="topic-fields">
        <TextField
          label="Partitions"
          value={partitions}
          onChange={setPartitions}
          hint={`${defaultText(defaults?.partitions)}. You can add more later.`}
        />
        <TextField
          label="Replication factor"
          value={replicas}
          onChange={setReplicas}
          hint={`${defaultText(defaults?.replicas)}.${defaults ? ` The cluster has ${plural(defaults.brokers, "broker")}.` : ""}`}
        />
        <Select
          label="Cleanup policy"
          value={policy}
          onChange={setPolicy}
          options={[["", defaultText(inherited.get("cleanup.policy"))], ...cleanupPolicies]}
          hint="compact keeps the newest record of each key."
        />
        <TextField
          label="Retention"
          value={retention}
          onChange={setRetention}
          hint={`${defaultText(readable("retention.ms", retentionMs) ?? retentionMs)}. With a unit, such as 12h or 30d, or -1 for no limit.`}
        />
      </div>
      <TextArea
        label="Other settings"
        rows={2}
        value={others}
        onChange={setOthers}
        hint="One in each line, such as max.message.bytes=5MB."
      />
      <div class="stack tight" aria-live="polite">
        {meanings.length > 0 && <Note>{meanings.join(" ")}</Note>}
        {problems.length > 0 && <Note tone="bad">{problems.join(" ")}</Note>}
      </div>
    </ActionForm>
  )
}
