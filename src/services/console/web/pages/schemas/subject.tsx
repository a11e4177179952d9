/** The page of one subject. */
import type { ComponentChildren } from "preact"
import type { ShownVersion, Subject } from "../../../shared/schemas.js"
import { Action } from "../../kit/action.js"
import { useCall } from "../../kit/api.js"
import { Command } from "../../kit/command.js"
import { Select } from "../../kit/fields.js"
import { Empty, Facts, Loaded, Page, Tabs } from "../../kit/layout.js"
import { href, setParams, useParam } from "../../kit/router.js"
import { useSchemaCommand } from "./command.js"
import { Difference } from "./difference.js"
import { CheckSchema, RegisterSchema } from "./draft.js"
import { VersionView } from "./schema-view.js"
import { DeleteSchema, SetCompatibility } from "./subject-actions.js"

interface Props {
  readonly name: string
  readonly subject: Subject
}

function WithLatest({ name, subject, children }: Props & { children(latest: ShownVersion): ComponentChildren }) {
  const result = useCall("schemas.version", { subject: name, version: subject.versions.at(-1)! })
  return <Loaded result={result}>{children}</Loaded>
}

function Versions({ name, subject: { versions, mayDelete } }: Props) {
  const latest = versions.at(-1)!
  const [given] = useParam("version")
  const version = /^\d{1,9}$/.test(given) ? Number(given) : latest
  const exists = versions.includes(version)
  const options = (exists ? versions : [...versions, version]).toReversed()
  return (
    <>
      <div class="row fields">
        <Select
          label="Version"
          value={String(version)}
          onChange={(next) => setParams({ version: next })}
          options={options.map((each) => [String(each), each === latest ? `${each} (latest)` : String(each)] as const)}
        />
        <Action id="delete-version" title="Delete version" button="danger" isAllowed={mayDelete && exists}>
          <DeleteSchema subject={name} version={version} />
        </Action>
      </div>
      {exists ? (
        <VersionView subject={name} version={version} />
      ) : (
        <Empty title={`The subject has no version ${version}`}>It may be deleted. Choose another version.</Empty>
      )}
    </>
  )
}

function Actions({ name, subject }: Props) {
  const exists = subject.versions.length > 0
  const title = exists ? "Register a version" : "Register a schema"
  return (
    <>
      <Action id="register" title={title} button="primary" isWide isAllowed={subject.mayRegister}>
        {exists ? (
          <WithLatest name={name} subject={subject}>
            {(latest) => <RegisterSchema subject={name} latest={latest} />}
          </WithLatest>
        ) : (
          <RegisterSchema subject={name} />
        )}
      </Action>
      <Action id="compatibility" title="Set compatibility" isAllowed={exists && subject.mayConfigure}>
        <SetCompatibility subject={name} level={subject.compatibility} />
      </Action>
      <Action id="delete-subject" title="Delete subject" button="danger" isAllowed={exists && subject.mayDelete}>
        <DeleteSchema subject={name} version={null} />
      </Action>
    </>
  )
}

function Missing({ name }: { readonly name: string }) {
  return (
    <Empty title="This subject does not exist">
      <p>
        Choose one in the <a href={href(["schemas"])}>list of subjects</a>, or register its first schema:
      </p>
      <Command line={useSchemaCommand()("register", [name, "schema.avsc"])} />
    </Empty>
  )
}

function Existing({ name, subject }: Props) {
  const { versions, compatibility, mode } = subject
  return (
    <>
      <Facts facts={{ Versions: versions.length, Compatibility: compatibility ?? "–", Mode: mode ?? undefined }} />
      <Tabs
        tabs={{
          Schema: () => <Versions name={name} subject={subject} />,
          Difference: () => <Difference subject={name} versions={versions} />,
          Check: () => (
            <WithLatest name={name} subject={subject}>
              {(latest) => <CheckSchema subject={name} latest={latest} />}
            </WithLatest>
          ),
        }}
      />
    </>
  )
}

export function SubjectPage({ name }: { readonly name: string }) {
  const result = useCall("schemas.subject", { subject: name })
  return (
    <Page kind="Subject" title={name} actions={result.data && <Actions name={name} subject={result.data} />}>
      <Loaded result={result}>
        {(subject) =>
          subject.versions.length > 0 ? <Existing name={name} subject={subject} /> : <Missing name={name} />
        }
      </Loaded>
    </Page>
  )
}
