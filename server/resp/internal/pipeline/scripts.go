package pipeline

// SCRIPT LOAD runs when it is read, but its reply waits until the other nodes have the script. The scripts of a batch travel together.

// ShareScript sends the text of a script to the other nodes, before the reply to the running command.
func (p *Pipeline) ShareScript(text string) {
	if p.batch == nil {
		p.beginBatch()
		p.batch.units = append(p.batch.units, unit{done: true}) // the reply joins it
	}
	p.batch.scripts = append(p.batch.scripts, text)
	p.batch.grow(len(text))
}

func (p *Pipeline) sendScripts() {
	if len(p.batch.scripts) == 0 {
		return
	}
	ctx, cancel := p.session.Time.Usual()
	defer cancel()
	p.front.Share(ctx, p.batch.scripts)
	p.batch.scripts = nil
}
