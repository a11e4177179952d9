/** The forms for a new schema: check its compatibility, and register it. */
import { useState } from "preact/hooks"
import type { Failure } from "../../../shared/calls.js"
import type { SchemaContent, Verdict } from "../../../shared/schemas.js"
import { commandLine } from "../../../shared/shell.js"
import { ActionForm } from "../../kit/action.js"
import { CallError, call, failureOf } from "../../kit/api.js"
import { Command } from "../../kit/command.js"
import { Button, Select, TextArea, TextField } from "../../kit/fields.js"
import { useKept } from "../../kit/kept.js"
import { Failed, Note } from "../../kit/layout.js"
import { href, navigate } from "../../kit/router.js"
import { useSchemaCommand } from "./command.js"
import { referenceLine } from "./difference.js"
import { typeNames } from "./schema-view.js"

function VerdictNote({ verdict: { isCompatible, version, level, breaks } }: { readonly verdict: Verdict }) {
  if (isCompatible) return <Note tone="good">The schema is compatible.</Note>
  return (
    <Note tone="bad">
      <strong>
        {version === null ? "The schema cannot be registered" : `The schema is not compatible with version ${version}`}
        {level && ` (${level})`}.
      </strong>
      <ul class="schema-breaks">
        {breaks.map(({ path, description }) => (
          <li key={description}>
            {path && <code>{path}: </code>}
            {description}
          </li>
        ))}
      </ul>
    </Note>
  )
}

/** The state and the fields of a schema that the user writes. */
function useDraft(subject: string, initial: SchemaContent | undefined) {
  const schemaCommand = useSchemaCommand()
  // The tab Check and the dialog Register edit the same draft.
  const of = initial === undefined ? "dialog" : "page"
  const [type, setType] = useKept("type", initial?.type ?? "AVRO", of)
  const [text, setText] = useKept("schema", initial?.text ?? "", of)
  const [referencesText, setReferences] = useKept(
    "references",
    initial?.references.map(referenceLine).join("\n") ?? "",
    of,
  )
  const [checked, setChecked] = useState<{ key: string; verdict?: Verdict; error?: Failure }>()
  const lines = referencesText.split("\n").flatMap((line) => line.trim() || [])
  const references = lines.flatMap((line) => {
    const [, name, target, version] = /^([^=]+)=(.+)@([1-9]\d{0,8})$/.exec(line) ?? []
    return name === undefined ? [] : [{ name, subject: target!, version: Number(version) }]
  })
  const input = { subject, type, text, references }
  const key = JSON.stringify(input)
  const hasBadReference = references.length < lines.length
  const obstacle = [
    subject === "" && "Enter the subject.",
    text.trim() === "" && "Enter the schema.",
    hasBadReference && "Correct the references.",
  ].find((each) => each !== false)
  const check = (): Promise<void> =>
    call("schemas.check", input).then(
      (verdict) => setChecked({ key, verdict }),
      (error: unknown) => setChecked({ key, error: failureOf(error) }),
    )
  const commandOf = (verb: string): string => {
    // A line break in JSON is never inside a string.
    const short =
      type === "PROTOBUF"
        ? text
        : text
            .split("\n")
            .map((line) => line.trim())
            .join(" ")
    const flags = ["--type", type.toLowerCase(), lines.map((line) => ["--reference", line])]
    return `${commandLine(["printf", "%s", short])} | ${schemaCommand(verb, [subject || "SUBJECT", "-"], flags)}`
  }
  const { verdict, error } = checked?.key === key ? checked : { verdict: undefined, error: undefined }
  const fields = (
    <>
      <Select<typeof type>
        label="Type"
        value={type}
        onChange={setType}
        options={Object.entries(typeNames) as [typeof type, string][]}
      />
      <TextArea label="Schema" rows={14} value={text} onChange={setText} />
      <TextArea
        label="References"
        rows={Math.min(6, lines.length + 1)}
        value={referencesText}
        onChange={setReferences}
        hint="One in each line, as name=subject@version. Most schemas have none."
      />
      {hasBadReference && <Note tone="bad">Write each reference as name=subject@version.</Note>}
      <Button obstacle={obstacle} onClick={check}>
        Check compatibility
      </Button>
      <div aria-live="polite">{verdict && <VerdictNote verdict={verdict} />}</div>
      {error && <Failed error={error} />}
    </>
  )
  return { input, obstacle, check, commandOf, fields }
}

export function CheckSchema({ subject, latest }: { readonly subject: string; readonly latest: SchemaContent }) {
  const { fields, commandOf } = useDraft(subject, latest)
  return (
    <div class="card stack">
      <p>Change the latest version here, and check whether the subject would accept it. Nothing is stored.</p>
      {fields}
      <Command line={commandOf("check")} />
    </div>
  )
}

/** Without `subject`, the user chooses it. */
export function RegisterSchema(props: { readonly subject?: string; readonly latest?: SchemaContent | undefined }) {
  const [subject, setSubject] = useKept("subject", props.subject ?? "")
  const { input, obstacle, check, commandOf, fields } = useDraft(subject, props.latest)
  const explained = async (error: unknown): Promise<never> => {
    if (!(error instanceof CallError) || error.status !== 409) throw error
    await check()
    throw new Error("the schema is not compatible, so it was not registered")
  }
  return (
    <ActionForm
      submit="Register"
      command={commandOf("register")}
      obstacle={obstacle}
      run={async () => {
        const { id, version, isNew } = await call("schemas.register", input).catch(explained)
        return {
          text: `${isNew ? `${subject} has` : `Nothing was registered: ${subject} already has`} the schema${version === null ? "" : ` as version ${version}`} with id ${id}.`,
          isShort: !isNew,
          leave: () => navigate(href(["schemas", subject], { version: version ?? undefined })),
        }
      }}
    >
      {props.subject === undefined && (
        <TextField
          isName
          label="Subject"
          value={subject}
          onChange={setSubject}
          isRequired
          hint="For the values of the topic orders, clients use orders-value."
        />
      )}
      {fields}
    </ActionForm>
  )
}
