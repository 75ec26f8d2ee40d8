// The dashboard: starts the page, its session and its theme.
import { render } from 'preact';
import { resumeSession } from './api/session.ts';
import { followTheme } from './browser/theme.ts';
import { Page } from './frame/page.tsx';

followTheme();
resumeSession();
const root = document.getElementById('page');
if (root) render(<Page />, root);
