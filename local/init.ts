// `roundel init`: creates a project that tests and deploys Roundel with its configuration.
import { resolve } from 'node:path';
import { Command } from 'commander';
import { createProject } from './init/create-project.ts';
import { reportOf } from './init/report.ts';
import { unsupportedNode } from './init/tools.ts';
import { callersFolder, repository } from './support/repository.ts';
import { sentenceOf } from './support/start-error.ts';

new Command('roundel init')
  .description('Creates a project: a Worker with Roundel, its configuration, tests and wrangler.toml.')
  .argument('[folder]', 'created if it does not exist', '.')
  .action((folder: string) => {
    try {
      const project = createProject(resolve(callersFolder(), folder), {
        packageFolder: repository,
        oldNode: unsupportedNode(process.versions.node, process.env.npm_config_user_agent),
      });
      process.stdout.write(reportOf(project, callersFolder()));
    } catch (error) {
      console.error(`roundel: ${sentenceOf(error)}`);
      process.exitCode = 1;
    }
  })
  .parse();
