import type { ComponentChildren } from 'preact'
import { useId, useState } from 'preact/hooks'
import type { PositionData, SubjectData, TopicData } from '../../data.ts'
import type { CopyData } from '../../record-data.ts'
import { type Closing, Dialog } from '../dialog.tsx'
import { Check, Choice, pairsIn, partitionOptions, Text } from '../inputs.tsx'
import { change, Problem, useView } from '../loading.ts'
import { pathOf } from '../place.ts'
import type { TopicDialogProps } from './changes.tsx'
import { headerIn, headerLines } from './draft.ts'
import { usePart } from './part.tsx'
import { notifyStored, type RecordDialogProps, TransactionWarning } from './sending.tsx'

const LISTS_REFRESH_MS = 60_000
const HEADER_HINTS = {
  plain: 'One on each line, such as source=shop',
  json: 'One on each line, as JSON with name, and value or valueBase64',
}

export function Produce({ topic: { name, partitions }, close }: TopicDialogProps) {
  return (
    <Form
      title={`Produce to ${name}`}
      topic={name}
      partitionCount={partitions.length}
      close={close}
    />
  )
}

export function ProduceCopy(props: RecordDialogProps & { readonly original: CopyData }) {
  const { topic, record, original, close } = props
  const topics = useView<readonly TopicData[]>('topics', LISTS_REFRESH_MS).data ?? []
  const [typed, list] = [useState(topic), useId()]
  const target = typed[0].trim()
  const ownPartition = target === topic ? record.partition : undefined
  const listed = topics.find(({ name }) => name === target)?.partitions
  return (
    <Form
      title="Produce a copy"
      topic={target}
      partitionCount={listed ?? (ownPartition ?? -1) + 1}
      {...{ original, ownPartition, close }}
    >
      <p>What you leave unchanged keeps its bytes. The copy gets a new timestamp.</p>
      <TransactionWarning record={record} />
      {original.headers.some(({ name }) => name.includes('\ufffd')) && (
        <p class="warning">Bytes of a header's name that are not UTF-8 are sent as {'\ufffd'}.</p>
      )}
      <Text label="To the topic" state={typed} list={list} isRequired />
      <datalist id={list}>
        {topics.map(({ name, isInternal }) => !isInternal && <option key={name} value={name} />)}
      </datalist>
    </Form>
  )
}

interface FormProps extends Closing {
  readonly title: string
  readonly topic: string
  readonly partitionCount: number
  readonly original?: CopyData
  /** The partition of the original. It is proposed as long as the key is the same. */
  readonly ownPartition?: number | undefined
  readonly children?: ComponentChildren
}

function Form(props: FormProps) {
  const { title, topic, partitionCount, original, ownPartition, close } = props
  const loaded = useView<readonly SubjectData[]>('schemas', LISTS_REFRESH_MS)
  const subjects = loaded.data ?? []
  const key = usePart('key', { topic, subjects, original: original?.key ?? null })
  const value = usePart('value', { topic, subjects, original: original?.value ?? null })
  const [{ text, isJson }] = useState(() => headerLines(original?.headers ?? []))
  const headers = useState(text)
  const isTombstone = useState(original?.value === null)
  const [chosen, setChosen] = useState<{ readonly topic: string; readonly partition: string }>()
  const proposed = key.isSame ? `${ownPartition ?? ''}` : ''
  const partition = chosen?.topic === topic ? chosen.partition : proposed
  const submit = async () => {
    const stored = await change<PositionData>(pathOf('topics', topic, 'records'), {
      headers: isJson ? headersIn(headers[0]) : pairsIn(headers[0], 'headers'),
      partition: partition === '' ? null : Number(partition),
      ...key.members(),
      ...(isTombstone[0] ? {} : value.members()),
    })
    notifyStored(stored)
    close()
  }
  return (
    <Dialog
      action="Send"
      // Sending waits until the subjects are loaded, or the record could lack its schema.
      isDisabled={loaded.data === undefined && loaded.problem === undefined}
      {...{ title, submit, close }}
    >
      {props.children}
      <div class="pair">
        <Text {...key.text} placeholder={key.isSame && original?.key ? 'empty' : 'none'} />
        <Choice
          label="Partition"
          state={[partition, (next) => setChosen({ topic, partition: next })]}
          options={partitionOptions(partitionCount, 'by the key')}
        />
      </div>
      {key.warning}
      {!isTombstone[0] && <Text {...value.text} rows={6} />}
      {!isTombstone[0] && value.warning}
      <Check label="No value (a tombstone)" state={isTombstone} />
      <div class="pair">
        {key.format}
        {!isTombstone[0] && value.format}
      </div>
      <Text
        label="Headers"
        rows={2}
        state={headers}
        hint={HEADER_HINTS[isJson ? 'json' : 'plain']}
      />
    </Dialog>
  )
}

/** Parses one header in JSON from each line. Throws `Problem`. */
function headersIn(text: string): object[] {
  const lines = text.split('\n').filter((line) => line.trim() !== '')
  return lines.map((line) => {
    const header = headerIn(line)
    if (header !== undefined) return header
    throw new Problem(
      `Each line of the headers must be like {"name":"a","value":"b"}, and “${line}” is not.`,
    )
  })
}
