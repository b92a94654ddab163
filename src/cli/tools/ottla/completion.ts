import { bashReply, parseBashLine } from '../completion/bash-line.ts'
import { namesInCluster } from '../completion/cluster-names.ts'
import { SCRIPTS } from '../completion/scripts.ts'
import { type Suggestion, suggestionsFor } from '../completion/suggestions.ts'
import type { ToolContext } from '../context.ts'
import type { ClientCommand, Command } from './command.ts'
import type { Output } from './output.ts'

function scriptFor(shell: keyof typeof SCRIPTS): Command {
  return {
    words: '',
    wordCount: [0, 0],
    summary: `print the script for ${shell}`,
    options: {},
    runLocally: async () => ({ json: { script: SCRIPTS[shell] }, text: () => SCRIPTS[shell] }),
  }
}

export const command: ClientCommand = {
  examples: [
    ['eval "$(ottla completion bash)"', 'in ~/.bashrc'],
    ['eval "$(ottla completion zsh)"', 'in ~/.zshrc, after compinit'],
    ['ottla completion fish | source', 'in ~/.config/fish/config.fish'],
  ],
  commands: {
    bash: scriptFor('bash'),
    zsh: scriptFor('zsh'),
    fish: scriptFor('fish'),
    suggest: {
      isHidden: true,
      words: 'SHELL WORD…',
      wordCount: [2, Infinity],
      summary: 'answer one of the scripts',
      options: {},
      runLocally: ({ words: [shell, ...words] }, context) =>
        suggest(shell === 'bash', words, context),
    },
  },
}

/** Answers a completion script. Bash sends its line and the text to replace; others send words. */
async function suggest(isBash: boolean, args: string[], context: ToolContext): Promise<Output> {
  const [text = '', replaced = ''] = args
  const line = isBash ? parseBashLine(text) : undefined
  const words = line?.words.slice(1) ?? args
  const found = await suggestionsFor(words.slice(0, -1), words.at(-1) ?? '', (kind, options) =>
    namesInCluster(kind, options, context),
  )
  const lineOf = ({ word, meaning }: Suggestion) => {
    if (line !== undefined) return bashReply(line, replaced, word)
    return meaning === undefined ? word : `${word}\t${meaning}`
  }
  const lines = found === 'files' ? [found] : ['words', ...found.map(lineOf)]
  return { json: lines, text: () => `${lines.join('\n')}\n` }
}
