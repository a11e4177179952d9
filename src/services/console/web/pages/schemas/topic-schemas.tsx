/** The tab of a topic with the schemas of its values and keys. */
import { useMayChange } from "../../kit/action.js"
import { useCall } from "../../kit/api.js"
import { Command } from "../../kit/command.js"
import { Empty, Loaded, Section } from "../../kit/layout.js"
import { href } from "../../kit/router.js"
import { useSchemaCommand } from "./command.js"
import { VersionView } from "./schema-view.js"

function Part({ title, subject }: { readonly title: string; readonly subject: string }) {
  const schemaCommand = useSchemaCommand()
  const result = useCall("schemas.subject", { subject })
  const mayRegister = useMayChange(result.data?.mayRegister === true)
  const version = result.data?.versions.at(-1)
  return (
    <Section title={title} actions={version && <a href={href(["schemas", subject])}>{subject}</a>}>
      <Loaded result={result}>
        {() =>
          version !== undefined ? (
            <VersionView subject={subject} version={version} />
          ) : (
            <Empty title={`There is no subject ${subject}`}>
              {mayRegister && <a href={href(["schemas", subject], { action: "register" })}>Register a schema</a>}
              <Command line={schemaCommand("register", [subject, "schema.avsc"])} />
            </Empty>
          )
        }
      </Loaded>
    </Section>
  )
}

export function TopicSchemas({ topic }: { readonly topic: string }) {
  return (
    <div class="grid">
      <Part title="Value" subject={`${topic}-value`} />
      <Part title="Key" subject={`${topic}-key`} />
    </div>
  )
}
