// A plugin of TypeDoc that shortens the page.
import { Converter } from 'typedoc'
import { MarkdownTheme } from 'typedoc-plugin-markdown'

/** Omits the sections "Returns" and "Overrides". The signature above them says enough. */
class ShortTheme extends MarkdownTheme {
  getRenderContext(page) {
    const context = super.getRenderContext(page)
    Object.assign(context.partials, { signatureReturns: () => '', inheritance: () => '' })
    return context
  }
}

export function load(app) {
  app.renderer.defineTheme('short', ShortTheme)
  // A member is listed only in the type that declares it, to which the others link.
  app.converter.on(Converter.EVENT_RESOLVE_END, ({ project }) => {
    for (const member of Object.values(project.reflections)) {
      if (member.flags.isInherited) project.removeReflection(member)
    }
  })
}
