// The dashboard: starts the page, its session and its theme.
import { render } from 'preact';
import { resumeSession } from './api/session.ts';
import { ignoreRepeatedInput } from './browser/repeated-input.ts';
import { followTheme } from './browser/theme.ts';
import { guardUnsaved } from './browser/unsaved.ts';
import { Page } from './frame/page.tsx';

followTheme();
ignoreRepeatedInput();
guardUnsaved();
resumeSession();
const root = document.getElementById('page');
if (root) render(<Page />, root);
