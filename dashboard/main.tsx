// The dashboard: starts the page, its session and its theme.
import { render } from 'preact';
import { keepSession } from './api/session.ts';
import { followTheme } from './browser/theme.ts';
import { Page } from './frame/page.tsx';

followTheme();
keepSession();
const root = document.getElementById('page');
if (root) render(<Page />, root);
