/** Shows the page with an editor for SQL, its live results and the running queries. */
import { useRef } from "preact/hooks"
import { Button, Checkbox } from "../../kit/fields.js"
import { useKept } from "../../kit/kept.js"
import { Page, Section } from "../../kit/layout.js"
import { Queries } from "./queries.js"
import { Results } from "./results.js"
import { useRunning } from "./running.js"
import "./sql.css"

const example = "SHOW TOPICS;\nSELECT page, COUNT(*) AS n FROM visits GROUP BY page EMIT CHANGES;"

const switches = [
  { label: "Only new records", name: "auto.offset.reset", value: "latest" },
  { label: "Use schemas", name: "ottla.schema", value: "true" },
]

export function SqlPage() {
  const editor = useRef<HTMLTextAreaElement>(null)
  const [text, setText] = useKept("text", "")
  const { output, settings, setSettings, run, stop } = useRunning()
  const submit = async (): Promise<void> => {
    const area = editor.current!
    const { value, selectionStart, selectionEnd } = area
    const selected = value.slice(selectionStart, selectionEnd)
    const { error } = await run(selected || value)
    if (error?.line === undefined || selected || area.value !== value) return
    const place = value.split("\n", error.line - 1).reduce((sum, line) => sum + line.length + 1, error.column! - 1)
    area.focus()
    area.setSelectionRange(place, place)
  }
  const onKeyDown = (event: KeyboardEvent): void => {
    if (event.key !== "Enter" || !(event.ctrlKey || event.metaKey)) return
    event.preventDefault()
    void submit()
  }
  const onInput = (): void => setText(editor.current!.value)
  const set = (name: string, value: string, isOn: boolean): void => {
    const { [name]: _, ...others } = settings
    setSettings(isOn ? { ...others, [name]: value } : others)
  }
  return (
    <Page title="SQL">
      <div class="stack">
        <textarea
          ref={editor}
          class="sql-editor"
          aria-label="Statements"
          rows={Math.min(16, Math.max(5, text.split("\n").length + 1))}
          placeholder={example}
          spellcheck={false}
          autocapitalize="off"
          value={text}
          onInput={onInput}
          onKeyDown={onKeyDown}
        />
        <div class="row spread">
          <div class="row">
            <button type="button" class="primary" onClick={submit}>
              Run
            </button>
            <Button obstacle={output?.state === "Running" ? undefined : "Nothing runs."} onClick={stop}>
              Stop
            </Button>
            <span class="muted" role="status">
              {output?.state ?? "Ctrl+Enter runs the selection, or the whole text."}
            </span>
          </div>
          <div class="row">
            {switches.map(({ label, name, value }) => (
              <Checkbox
                key={name}
                label={label}
                value={settings[name] === value}
                onChange={(isOn) => set(name, value, isOn)}
              />
            ))}
          </div>
        </div>
        {output && <Results output={output} />}
      </div>
      <Section title="Running queries">
        <Queries />
      </Section>
    </Page>
  )
}
