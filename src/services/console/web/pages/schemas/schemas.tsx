/** The list of subjects, and the search for a schema by its id. */
import { useMemo, useState } from "preact/hooks"
import type { RegistrySettings } from "../../../shared/schemas.js"
import { Action } from "../../kit/action.js"
import { useCall } from "../../kit/api.js"
import { Command } from "../../kit/command.js"
import { countText } from "../../kit/format.js"
import { Empty, Facts, Loaded, Note, Page, Section } from "../../kit/layout.js"
import { hrefWith, setParams, useParam } from "../../kit/router.js"
import { useSchemaCommand } from "./command.js"
import { RegisterSchema } from "./draft.js"
import { SchemaText, typeNames, VersionLinks } from "./schema-view.js"
import { SetCompatibility } from "./subject-actions.js"
import { SubjectTable } from "./subject-table.js"

const defaultContext = "."
/** `.test` for `:.test:orders`. */
const contextOf = (subject: string): string => /^:(\.[^:]+):/.exec(subject)?.[1] ?? defaultContext

function FindById() {
  const [text, setText] = useState("")
  const onSubmit = (event: Event) => {
    event.preventDefault()
    setParams({ id: text.trim() }, true)
  }
  return (
    <form class="row" onSubmit={onSubmit}>
      <input
        aria-label="Schema id"
        placeholder="Schema id"
        inputMode="numeric"
        size={9}
        value={text}
        onInput={(event) => setText(event.currentTarget.value)}
      />
      <button type="submit">Find</button>
    </form>
  )
}

function ById({ id, context }: { readonly id: string; readonly context: string }) {
  const isNumber = /^\d+$/.test(id) && Number(id) < 2 ** 31
  const input = { id: Number(id), context: context.length > 1 ? `:${context}:` : "" }
  const result = useCall("schemas.byId", isNumber ? input : undefined)
  const missing = <Note tone="warn">There is no schema with this id. Each context has its own ids.</Note>
  return (
    <div class="card">
      <Section title={`Schema ${id}`} actions={<a href={hrefWith({ id: undefined })}>Close</a>}>
        {!isNumber && missing}
        {isNumber && (
          <Loaded result={result}>
            {(schema) =>
              schema === null ? (
                missing
              ) : (
                <div class="stack tight">
                  <VersionLinks title={`${typeNames[schema.type]} in`} versions={schema.versions} />
                  {schema.versions.length === 0 && <p>No present version of a subject has this schema.</p>}
                  <SchemaText schema={schema} label={`Text of schema ${id}`} />
                </div>
              )
            }
          </Loaded>
        )}
      </Section>
    </div>
  )
}

function Subjects({ list }: { readonly list: RegistrySettings & { readonly subjects: readonly string[] } }) {
  const schemaCommand = useSchemaCommand()
  const [context, setContext] = useParam("context")
  const [id] = useParam("id")
  const contexts = useMemo(() => [...new Set(list.subjects.map(contextOf))].sort(), [list])
  const subjects = useMemo(
    () => list.subjects.filter((subject) => context === "" || contextOf(subject) === context),
    [list, context],
  )
  const hasContexts = context !== "" || contexts.some((each) => each !== defaultContext)
  const choice = hasContexts && (
    <select aria-label="Context" value={context} onChange={(event) => setContext(event.currentTarget.value)}>
      <option value="">All contexts</option>
      {contexts.map((each) => (
        <option key={each} value={each}>
          {each === defaultContext ? "Default context" : each}
        </option>
      ))}
    </select>
  )
  return (
    <>
      <Facts
        facts={{
          Subjects: countText(list.subjects.length),
          Contexts: hasContexts ? countText(contexts.length) : undefined,
          Compatibility: list.compatibility ?? "–",
          Mode: list.mode ?? undefined,
        }}
      />
      {id !== "" && <ById id={id} context={context} />}
      <SubjectTable
        subjects={subjects}
        tools={choice}
        empty={
          <Empty title="There are no subjects">
            A producer with a schema registers it itself. You can also register a file:
            <Command line={schemaCommand("register", ["orders-value", "order.avsc"])} />
          </Empty>
        }
      />
    </>
  )
}

export function SchemasPage() {
  const result = useCall("schemas.list", {})
  const list = result.data
  const actions = list && (
    <>
      <FindById />
      <Action id="compatibility" title="Set compatibility" isAllowed={list.mayConfigure}>
        <SetCompatibility subject={null} level={list.compatibility} />
      </Action>
      <Action
        id="register"
        title="Register a schema"
        button="primary"
        isWide
        isAllowed={!list.mode?.startsWith("READONLY")}
      >
        <RegisterSchema />
      </Action>
    </>
  )
  return (
    <Page title="Schemas" actions={actions}>
      <Loaded result={result}>{(data) => <Subjects list={data} />}</Loaded>
    </Page>
  )
}
