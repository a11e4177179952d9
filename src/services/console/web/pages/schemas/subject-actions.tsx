/** The forms that set the compatibility, and delete a version or a subject. */
import { rangesText } from "../../../../../core/base/partitions-text.js"
import { type CompatibilityLevel, compatibilityLevels } from "../../../../../core/schema/terms.js"
import { ActionForm, PreviewForm } from "../../kit/action.js"
import { call } from "../../kit/api.js"
import { Select } from "../../kit/fields.js"
import { useKept } from "../../kit/kept.js"
import { Note } from "../../kit/layout.js"
import { href, navigate } from "../../kit/router.js"
import { useSchemaCommand } from "./command.js"

function meaningOf(level: CompatibilityLevel): string {
  if (level === "NONE") return "Every schema is accepted, also one that breaks consumers."
  const old = level.endsWith("_TRANSITIVE") ? "all earlier versions" : "the latest version"
  const backward = `Consumers with a new schema can read records of ${old}.`
  const forward = `Consumers with ${old} can read records of a new schema.`
  return level.startsWith("BACKWARD") ? backward : level.startsWith("FORWARD") ? forward : `${backward} ${forward}`
}

/** `subject` null: the whole registry. */
export function SetCompatibility(props: {
  readonly subject: string | null
  readonly level: CompatibilityLevel | null
}) {
  const { subject } = props
  const schemaCommand = useSchemaCommand()
  const [level, setLevel] = useKept<CompatibilityLevel | "">("level", props.level ?? "BACKWARD")
  const inherited = subject === null ? [] : [["", "As in the registry"] as const]
  return (
    <ActionForm
      submit="Set"
      command={schemaCommand(
        "config",
        subject === null ? [] : [subject],
        level === "" ? ["--unset"] : ["--set", level],
      )}
      run={async () => {
        await call("schemas.setCompatibility", { subject, level: level || null })
        return "The compatibility was set."
      }}
    >
      <Select<typeof level>
        label={subject === null ? "Compatibility of subjects without their own" : "Compatibility"}
        value={level}
        onChange={setLevel}
        options={[...compatibilityLevels, ...inherited]}
        hint={level === "" ? "This removes all settings of the subject." : meaningOf(level)}
      />
    </ActionForm>
  )
}

interface DeleteProps {
  readonly subject: string
  /** Null: all versions. */
  readonly version: number | null
}

export function DeleteSchema({ subject, version }: DeleteProps) {
  const schemaCommand = useSchemaCommand()
  const what = version === null ? `The subject ${subject}` : `Version ${version} of ${subject}`
  return (
    <PreviewForm
      action="schemas.delete"
      input={{ subject, version }}
      submit="Delete"
      confirm={subject}
      command={schemaCommand("delete", [subject], [version !== null && ["--version", version]])}
      show={({ state: { versions, id } }) => (
        <p>
          {version === null ? `Versions: ${rangesText(versions)}. The latest` : "It"} has the schema id {id}.
        </p>
      )}
      done={() => ({
        text: `${what} was deleted.`,
        leave: () => navigate(href(version === null ? ["schemas"] : ["schemas", subject])),
      })}
    >
      <Note tone="warn">
        {what} will be deleted. Producers that look up this schema then fail. Stored records remain readable.
      </Note>
    </PreviewForm>
  )
}
