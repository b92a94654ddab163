// Prints the commands that have the name of a program in Kafka's bin folder, for the image's links.
import { COMMANDS, isKafkaCommand } from '../src/cli/command-table.ts'

for (const { name } of COMMANDS.filter(isKafkaCommand)) console.log(name)
