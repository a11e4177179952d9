/** The forms that change and reset one setting. */
import { useState } from "preact/hooks"
import { typedValue } from "../../../shared/setting-values.js"
import type { ChangedValue, Setting, SettingPreview, SettingScope, SettingsOwner } from "../../../shared/settings.js"
import { PreviewForm } from "../../kit/action.js"
import { useOttla } from "../../kit/command.js"
import { Select, TextField } from "../../kit/fields.js"
import { useKept } from "../../kit/kept.js"
import { Note } from "../../kit/layout.js"
import { inWords, meaningOf, unitHint, valueText } from "./readable.js"

interface Props {
  readonly owner: SettingsOwner
  readonly setting: Setting
}

export const cleanupPolicies = ["delete", "compact", "compact,delete"] as const

export const scopeTexts: Readonly<Record<SettingScope, string>> = {
  topic: "this topic",
  broker: "this broker",
  cluster: "all brokers",
}

const ownerIn = (scope: SettingScope, owner: SettingsOwner): SettingsOwner =>
  scope === "cluster" ? { ...owner, name: "" } : owner

const resourceOf = ({ type, name }: SettingsOwner): string => (name === "" ? type : `${type}/${name}`)

function Effect({ owner: { type }, setting, preview }: Props & { readonly preview: SettingPreview }) {
  const { state, losses, delay, obstacle } = preview
  if (obstacle !== undefined) return null
  const shown = (value: string | null): string => (setting.isSecret ? "(secret)" : valueText(setting.name, value))
  const lineOf = ({ before, after, isOverridden }: ChangedValue): string =>
    isOverridden
      ? `keeps its own value, ${shown(before)}`
      : before === after && before !== null
        ? `keeps ${shown(before)}`
        : `gets ${shown(after)} instead of ${shown(before)}`
  return (
    <>
      {state.values.map((each) => (
        <p key={each.owner}>
          {type === "topic" ? "The topic" : `Broker ${each.owner}`} {lineOf(each)}.
        </p>
      ))}
      {delay !== null && <Note>{delay}</Note>}
      {losses.length > 0 && <Note tone="warn">{losses.join(" ")} This cannot be undone.</Note>}
    </>
  )
}

function outcomeOf(what: string, scope: SettingScope, { state, delay }: SettingPreview) {
  const unchanged = state.values.filter(({ isOverridden }) => isOverridden).map(({ owner }) => owner)
  const kept = unchanged.length > 0 && `These brokers keep their own value: ${unchanged.join(", ")}.`
  const text = [scope === "cluster" ? `${what} for all brokers.` : `${what}.`, kept, delay].filter(Boolean).join(" ")
  return { text, isShort: unchanged.length > 0 || delay !== null }
}

export function ChangeSetting({ owner, setting }: Props) {
  const { name, isSecret, isBoolean, description, scopes, stored } = setting
  const ottla = useOttla()
  const [scope, setScope] = useKept("scope", stored !== null && scopes.includes(stored) ? stored : scopes[0]!)
  const [kept, secret] = [useKept("value", inWords(name, setting.value) ?? setting.value ?? ""), useState("")]
  const [text, setText] = isSecret ? secret : kept
  const value = typedValue(name, text)
  const meaning = value === undefined ? undefined : meaningOf(name, value)
  const target = ownerIn(scope, owner)
  return (
    <PreviewForm
      action="settings.change"
      input={value === undefined ? "The unit is missing or not known." : { ...target, setting: name, value }}
      submit="Change"
      command={ottla(["config", "set"], [resourceOf(target), `${name}=${isSecret ? "SECRET" : (value ?? "VALUE")}`])}
      show={(preview) => <Effect owner={owner} setting={setting} preview={preview} />}
      done={(_, preview) => outcomeOf(`${name} was changed`, scope, preview)}
    >
      <p>{description}</p>
      <TextField
        label={name}
        type={isSecret ? "password" : "text"}
        value={text}
        onChange={setText}
        suggestions={isBoolean ? ["true", "false"] : name.endsWith("cleanup.policy") ? cleanupPolicies : undefined}
        hint={[unitHint(name), meaning && `This is ${meaning}.`].join(" ").trim()}
      />
      {scopes.length > 1 && (
        <Select<SettingScope>
          label="Set for"
          value={scope}
          onChange={setScope}
          options={scopes.map((each) => [each, scopeTexts[each]] as const)}
        />
      )}
    </PreviewForm>
  )
}

export function ResetSetting({ owner, setting }: Props) {
  const { name } = setting
  const [scope] = useState(setting.stored ?? owner.type)
  const target = ownerIn(scope, owner)
  return (
    <PreviewForm
      action="settings.change"
      input={{ ...target, setting: name, value: null }}
      submit="Reset"
      command={useOttla()(["config", "unset"], [resourceOf(target), name])}
      show={(preview) => <Effect owner={owner} setting={setting} preview={preview} />}
      done={(_, preview) => outcomeOf(`${name} was reset`, scope, preview)}
    >
      <p>
        This removes the value of <code>{name}</code> that is stored for {scopeTexts[scope]}.
      </p>
    </PreviewForm>
  )
}
