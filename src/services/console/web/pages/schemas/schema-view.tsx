/** Shows the text of a schema, and its links to other schemas. */
import type { SchemaContent, VersionName } from "../../../shared/schemas.js"
import { useCall } from "../../kit/api.js"
import { CopyButton } from "../../kit/command.js"
import { plural } from "../../kit/format.js"
import { Loaded } from "../../kit/layout.js"
import { href } from "../../kit/router.js"
import "./schemas.css"

export const typeNames = { AVRO: "Avro", JSON: "JSON Schema", PROTOBUF: "Protobuf" } as const

export function VersionLinks({
  title,
  versions,
}: {
  readonly title: string
  readonly versions: readonly VersionName[]
}) {
  if (versions.length === 0) return null
  return (
    <p class="row">
      <span class="muted">{title}:</span>
      {versions.map(({ subject, version }) => (
        <a key={`${subject} ${version}`} href={href(["schemas", subject], { version })}>
          <bdi>{subject}</bdi> version {version}
        </a>
      ))}
    </p>
  )
}

export function SchemaText({ schema, label }: { readonly schema: SchemaContent; readonly label: string }) {
  return (
    <>
      <VersionLinks title="References" versions={schema.references} />
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: the arrow keys scroll an element only if it has the focus */}
      <section class="schema-text" aria-label={label} tabIndex={0}>
        <pre>{schema.text}</pre>
      </section>
    </>
  )
}

export function VersionView({ subject, version }: VersionName) {
  const result = useCall("schemas.version", { subject, version })
  const referrers = useCall("schemas.referrers", { subject, version }).data
  return (
    <Loaded result={result}>
      {(schema) => (
        <div class="stack tight">
          <div class="row spread">
            <span>
              Version {schema.version}, id {schema.id}, {typeNames[schema.type]}
            </span>
            <CopyButton text={schema.text} label="Copy schema" />
          </div>
          <SchemaText schema={schema} label={`Text of ${subject}`} />
          <VersionLinks title="Referenced by" versions={referrers?.versions ?? []} />
          {referrers && referrers.more > 0 && (
            <p class="muted">Not listed: {plural(referrers.more, "schema")} with a reference to this version.</p>
          )}
        </div>
      )}
    </Loaded>
  )
}
